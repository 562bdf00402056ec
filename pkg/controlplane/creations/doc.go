// Package creations keeps a new object from outliving its namespace.
//
// Upstream checks the namespace of a new object before it calls webhooks, and relies on a pause of the namespace
// controller for the time until the object is stored. This admission plugin repeats the check after all other plugins,
// and knows which objects have passed it and may not be stored yet.
package creations

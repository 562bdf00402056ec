// Package placeholder has the rules for the CustomResourceDefinitions that kelp installs in place of
// those of Traefik and the Gateway API.
//
// Of such a definition, kelp owns only spec.group, which is the same in the real one. So server-side
// apply finds no conflict, and the field managers still show whether others have written the spec. A
// placeholder is only ever updated: deleting it would delete the objects of users.
package placeholder

// Package coexist extends the API server, so that kelp's own objects and the software of users do not
// block each other. Admission policies and webhooks do not apply to the few writes that kelp's
// controllers depend on, and a real CustomResourceDefinition can be created over kelp's placeholder.
package coexist

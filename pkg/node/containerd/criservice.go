package containerd

import (
	"context"
	"fmt"
	"reflect"

	"github.com/containerd/containerd/v2/plugins"
	"github.com/containerd/plugin"
)

// wrapCRIService replaces a service of the CRI plugin by the result of wrap, which gets the context of the plugin.
//
// Upstream (containerd 2.4): the CRI plugin has no hooks for its requests, so the service is replaced in its
// exported field. If the field is gone, the plugin fails, and so does every scenario.
func wrapCRIService[Service any](fieldName string, wrap func(context.Context, Service) (Service, error)) {
	replaceInit(plugins.GRPCPlugin, "cri", func(upstream initFunc) initFunc {
		return func(ic *plugin.InitContext) (any, error) {
			instance, err := upstream(ic)
			if err != nil {
				return nil, err
			}
			field := fieldOf(instance, fieldName)
			if !field.CanSet() {
				return nil, fmt.Errorf("find the field %s of the CRI plugin in %T", fieldName, instance)
			}
			service, ok := field.Interface().(Service)
			if !ok {
				return nil, fmt.Errorf("the field %s of the CRI plugin has the unexpected type %T", fieldName, field.Interface())
			}
			wrapped, err := wrap(ic.Context, service)
			if err != nil {
				return nil, err
			}
			field.Set(reflect.ValueOf(wrapped))
			return instance, nil
		}
	})
}

// fieldOf returns a field of the struct to which instance points, or the zero Value.
func fieldOf(instance any, name string) reflect.Value {
	value := reflect.Indirect(reflect.ValueOf(instance))
	if value.Kind() != reflect.Struct {
		return reflect.Value{}
	}
	return value.FieldByName(name)
}

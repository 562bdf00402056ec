package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const largeDefinitions = 25

// printMemory prints the anonymous memory of kelp in MB.
const printMemory = `awk '/^RssAnon:/ {print $2 / 1024}' /proc/$(systemctl show --value -p MainPID kelp)/status`

// usePeak prints the most memory that kelp has while the doctor runs and a client reads OpenAPI, and for two seconds more.
const usePeak = `(kelp doctor >/dev/null || true; kelp kubectl get --raw /openapi/v2 >/root/openapi; sleep 2) &
while kill -0 $! 2>/dev/null; do ` + printMemory + `; sleep 0.05; done | sort -n | tail -n1
wait; grep -q Large0 /root/openapi`

// schemaOf returns objects with six fields on each level. Three levels have about 100 kB of YAML, as the definitions of
// common add-ons have on average.
func schemaOf(levels int, path string) apiextensionsv1.JSONSchemaProps {
	s := apiextensionsv1.JSONSchemaProps{Type: "string", Description: path + strings.Repeat(" has a description of the usual length.", 6)}
	if levels > 0 {
		s.Type, s.Properties = "object", map[string]apiextensionsv1.JSONSchemaProps{}
		for i := range 6 {
			name := fmt.Sprint("field", i)
			s.Properties[name] = schemaOf(levels-1, path+"."+name)
		}
	}
	return s
}

func largeDefinition(i int) apiextensionsv1.CustomResourceDefinition {
	names := apiextensionsv1.CustomResourceDefinitionNames{Kind: fmt.Sprint("Large", i), Plural: fmt.Sprintf("large%ds", i)}
	group := fmt.Sprintf("addon%d.example.test", i%3)
	schema := schemaOf(3, names.Kind)
	return apiextensionsv1.CustomResourceDefinition{
		TypeMeta:   metav1.TypeMeta{APIVersion: apiextensionsv1.SchemeGroupVersion.String(), Kind: "CustomResourceDefinition"},
		ObjectMeta: metav1.ObjectMeta{Name: names.Plural + "." + group},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: group, Names: names, Scope: apiextensionsv1.NamespaceScoped,
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
				Name: "v1", Served: true, Storage: true, Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &schema},
			}},
		},
	}
}

// readDefinitions measures the memory with large definitions before, during and after a use of their OpenAPI.
func (m *subject) readDefinitions(ctx context.Context) (list []reading, err error) {
	for i := range largeDefinitions {
		body, err := json.Marshal(largeDefinition(i))
		if err == nil {
			_, err = m.client.Discovery().RESTClient().Post().AbsPath("/apis/apiextensions.k8s.io/v1/customresourcedefinitions").
				SetHeader("Content-Type", "application/json").Body(body).DoRaw(ctx)
		}
		if err != nil {
			return nil, fmt.Errorf("create definition: %w", err)
		}
	}
	for _, step := range []struct{ row, script string }{{"idle", printMemory}, {"peak", usePeak}, {"idle after the peak", printMemory}} {
		if step.script == printMemory {
			if err := pause(ctx, m.settle*3/2); err != nil {
				return nil, err
			}
		}
		megabytes, err := m.number(ctx, step.script)
		if err != nil {
			return nil, err
		}
		list = append(list, reading{"memory with 25 large definitions: " + step.row + ", MB", megabytes})
	}
	return list, nil
}

package main

import "go.yaml.in/yaml/v3"

// withoutOuterBraces returns a configuration in a form to which joining servers can append their keys.
func withoutOuterBraces(config string) (string, error) {
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(config), &document); err != nil || len(document.Content) == 0 {
		return "", err
	}
	settings := document.Content[0]
	if settings.Kind == yaml.MappingNode && len(settings.Content) == 0 {
		return "", nil // it would be written as {}
	}
	settings.Style = 0
	text, err := yaml.Marshal(settings)
	return string(text), err
}

package gitops

import (
	"path"
	"regexp"
	"strconv"
	"strings"
)

// pathParameter matches the parameters of Argo CD's generator for directories, in both syntaxes.
var pathParameter = regexp.MustCompile(`\{\{\s*(?:\.?path(?:\.path|(\.basename))?|path\[(\d+)\]|index \.path\.segments (\d+))\s*\}\}`)

// generatedTargets returns the targets of a source of an ApplicationSet that lists directories.
func (r *reader) generatedTargets(set Object, source string) (list []target) {
	namespace := Text(set.Object, "spec", "template", "spec", "destination", "namespace")
	for _, generator := range List(set.Object, "spec", "generators") {
		for _, entry := range List(generator, "git", "directories") {
			if excluded, _ := Field(entry, "exclude").(bool); excluded {
				continue
			}
			for _, directory := range r.directoriesLike(Text(entry, "path")) {
				if t := (target{directory: expandPath(source, directory), namespace: expandPath(namespace, directory)}); !template.MatchString(t.namespace) {
					list = append(list, t)
				}
			}
		}
	}
	return list
}

// directoriesLike returns the ends of paths that match a pattern, because the root of the repository is unknown.
func (r *reader) directoriesLike(pattern string) (found []string) {
	pattern = path.Clean(pattern)
	if strings.HasPrefix(pattern, "*") { // it would match at each level
		return nil
	}
	for _, name := range r.directories {
		segments := strings.Split(name, "/")
		end := path.Join(segments[max(0, len(segments)-1-strings.Count(pattern, "/")):]...)
		if matches, _ := path.Match(pattern, end); matches { // an invalid pattern matches nothing
			found = append(found, end)
		}
	}
	return found
}

func expandPath(text, directory string) string {
	segments := strings.Split(directory, "/")
	return pathParameter.ReplaceAllStringFunc(text, func(parameter string) string {
		m := pathParameter.FindStringSubmatch(parameter)
		switch i, err := strconv.Atoi(m[2] + m[3]); {
		case m[1] != "":
			return path.Base(directory)
		case err != nil:
			return directory
		case i < len(segments):
			return segments[i]
		}
		return parameter
	})
}

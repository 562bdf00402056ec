package documents

import "reflect"

// maxDocument is the largest size of a document in bytes. The API server rejects Secrets above 1 MiB,
// and the report of a route needs space, too.
const maxDocument = 1<<20 - 32<<10

// remaining returns how many bytes of a limit the texts in a value leave. It stops at 0. In memory,
// many rules can share a large text, such as a list of users. Their JSON would need gigabytes.
func remaining(v reflect.Value, limit int) int {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			return remaining(v.Elem(), limit)
		}
	case reflect.String:
		return limit - v.Len()
	case reflect.Slice:
		for i := 0; i < v.Len() && limit > 0; i++ {
			limit = remaining(v.Index(i), limit-1)
		}
	case reflect.Struct:
		for i := 0; i < v.NumField() && limit > 0; i++ {
			if v.Type().Field(i).IsExported() {
				limit = remaining(v.Field(i), limit)
			}
		}
	}
	return limit
}

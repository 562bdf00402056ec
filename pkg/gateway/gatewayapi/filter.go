package gatewayapi

import (
	"fmt"

	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// filters compiles the filters of an HTTPRoute. It returns why one is not supported, or "". The API
// requires that such a filter is not skipped.
func (c *compiler) filters(from referrer, list []gatewayv1.HTTPRouteFilter, into *compiled) (filters []routing.Filter, unsupported string) {
	for _, f := range list {
		var compiled routing.Filter
		switch {
		case f.RequestHeaderModifier != nil:
			compiled.RequestHeaders = headerChange(f.RequestHeaderModifier)
		case f.ResponseHeaderModifier != nil:
			compiled.ResponseHeaders = headerChange(f.ResponseHeaderModifier)
		case f.RequestRedirect != nil:
			compiled.Redirect = redirect(f.RequestRedirect)
		case f.URLRewrite != nil:
			compiled.Rewrite = &routing.Rewrite{Hostname: string(ptr.Deref(f.URLRewrite.Hostname, "")), Path: pathChange(f.URLRewrite.Path)}
		case f.CORS != nil:
			compiled.CORS = cors(f.CORS)
		case f.RequestMirror != nil:
			if compiled.Mirror = c.mirror(from, f.RequestMirror, into); compiled.Mirror == nil {
				continue
			}
		default:
			unsupported = fmt.Sprintf("the filter %s is not supported", f.Type)
			continue
		}
		filters = append(filters, compiled)
	}
	return filters, unsupported
}

func headerChange(f *gatewayv1.HTTPHeaderFilter) *routing.HeaderChange {
	change := &routing.HeaderChange{Remove: f.Remove}
	for _, h := range f.Set {
		change.Set = append(change.Set, routing.Header{Name: string(h.Name), Value: h.Value})
	}
	for _, h := range f.Add {
		change.Add = append(change.Add, routing.Header{Name: string(h.Name), Value: h.Value})
	}
	return change
}

func redirect(f *gatewayv1.HTTPRequestRedirectFilter) *routing.Redirect {
	return &routing.Redirect{
		Scheme: ptr.Deref(f.Scheme, ""), Hostname: string(ptr.Deref(f.Hostname, "")), Port: ptr.Deref(f.Port, 0), Path: pathChange(f.Path), Status: ptr.Deref(f.StatusCode, 302),
	}
}

func pathChange(m *gatewayv1.HTTPPathModifier) *routing.PathChange {
	if m == nil {
		return nil
	}
	return &routing.PathChange{Full: m.ReplaceFullPath, Prefix: m.ReplacePrefixMatch}
}

// mirror returns nil if the backend is invalid. The route reports that.
func (c *compiler) mirror(from referrer, f *gatewayv1.HTTPRequestMirrorFilter, into *compiled) *routing.Mirror {
	backend, valid := c.backend(from, f.BackendRef, into)
	if !valid {
		return nil
	}
	m := &routing.Mirror{Backend: backend, Numerator: ptr.Deref(f.Percent, 100), Denominator: 100}
	if f.Fraction != nil {
		m.Numerator, m.Denominator = f.Fraction.Numerator, ptr.Deref(f.Fraction.Denominator, 100)
	}
	return m
}

func cors(f *gatewayv1.HTTPCORSFilter) *routing.CORS {
	return &routing.CORS{
		AllowOrigins: texts(f.AllowOrigins), AllowMethods: texts(f.AllowMethods), AllowHeaders: texts(f.AllowHeaders), ExposeHeaders: texts(f.ExposeHeaders),
		AllowCredentials: ptr.Deref(f.AllowCredentials, false), MaxAge: f.MaxAge,
	}
}

func texts[T ~string](values []T) []string {
	var list []string
	for _, v := range values {
		list = append(list, string(v))
	}
	return list
}

// Package translations loads kubectl's translations only for languages other than English. kubectl
// loads them while its packages are initialized, which would delay every command of kelp by 20 ms.
// Import it for its side effect.
//
// It must import no other package of kubectl than i18n, so that Go initializes it before them.
package translations

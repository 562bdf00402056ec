package job

import "github.com/kelp-project/kelp/pkg/volumes/repository"

// Survey makes a List job merge the catalog of a repository into its record. A server of format 3
// ignores it, and reports nothing.
type Survey struct {
	Write     bool `json:"write,omitempty"`     // also update the catalog
	Inventory bool `json:"inventory,omitempty"` // also list all files
	// Marks are added to the repository. The catalog is then left alone.
	Marks []repository.Mark `json:"marks,omitempty"`
}

// Surveyed is the result of a Survey.
type Surveyed struct {
	Inventory     string `json:"inventory,omitempty"`
	Missing       bool   `json:"missing,omitempty"`
	FolderMissing bool   `json:"folderMissing,omitempty"` // so are all other repositories
}

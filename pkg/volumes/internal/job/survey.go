package job

// Survey makes a List job merge the catalog of a repository into its record.
type Survey struct {
	Write     bool `json:"write,omitempty"`     // also update the catalog
	Inventory bool `json:"inventory,omitempty"` // also list all files
}

// Surveyed is the result of a Survey.
type Surveyed struct {
	Inventory     string `json:"inventory,omitempty"`
	Missing       bool   `json:"missing,omitempty"`
	FolderMissing bool   `json:"folderMissing,omitempty"` // so are all other repositories
}

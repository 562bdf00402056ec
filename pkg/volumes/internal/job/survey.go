package job

// Survey makes a List job merge the catalog of a repository into its record. A server of format 3
// ignores it, and reports nothing.
type Survey struct {
	Write     bool `json:"write,omitempty"`     // also update the catalog
	Inventory bool `json:"inventory,omitempty"` // also list all files
	// Marks merges only the marks of backups, and WriteMarks also stores them. Write is not used for that,
	// because an earlier release would write the catalog.
	Marks      bool `json:"marks,omitempty"`
	WriteMarks bool `json:"writeMarks,omitempty"`
}

// Surveyed is the result of a Survey.
type Surveyed struct {
	Inventory     string `json:"inventory,omitempty"`
	Missing       bool   `json:"missing,omitempty"`
	FolderMissing bool   `json:"folderMissing,omitempty"` // so are all other repositories
	Marks         bool   `json:"marks,omitempty"`         // they were merged
}

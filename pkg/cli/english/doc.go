// Package english keeps kubectl from loading a translation for a user who reads English.
//
// kubectl's packages load it while they are initialized, so this package must come first.
// TestCommandsStartWithoutNeedlessWork notices if it comes too late.
package english

// Package english keeps kubectl from loading a translation for a user who reads English.
//
// kubectl's packages load it while they are initialized, so this one must come before them.
// TestCommandsStartWithoutNeedlessWork notices if it comes too late.
package english

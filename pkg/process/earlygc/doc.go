// Package earlygc avoids all but the first garbage collection while the packages of a command are initialized.
//
// Go initializes packages in the order of their paths, each as soon as its imports are ready. So this package
// imports only the standard library. TestCommandsStartWithoutNeedlessWork notices if it comes too late.
package earlygc

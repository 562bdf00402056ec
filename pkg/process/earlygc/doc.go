// Package earlygc keeps the garbage collector from running while the other packages of a command are initialized.
//
// Go initializes packages in the order of their paths, each as soon as its imports are ready. So this package
// imports only basic ones. TestCommandsStartWithoutNeedlessWork notices if it comes too late.
package earlygc

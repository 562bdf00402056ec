// Package suggest builds the commands that findings suggest. Root pastes them into a shell, so it
// quotes each word that is not constant.
package suggest

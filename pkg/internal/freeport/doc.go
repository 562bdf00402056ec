// Package freeport reserves ports for servers that must know their port before they listen.
package freeport

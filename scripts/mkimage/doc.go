// Command mkimage builds a container image from files, for package images to embed. It writes
// FILE.tar, and FILE.json with the image's reference and digest.
//
//	mkimage -out FILE -ref REFERENCE [-arch ARCHITECTURE] [-user UID:GID] [-base] [-certificates]
//	  [-file FILE:PATH]… [-busybox FILE:PATH] [-link PATH:TARGET]… [-cmd] PROGRAM [ARGUMENT…]
package main

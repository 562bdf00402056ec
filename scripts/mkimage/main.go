package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"

	"github.com/kelp-project/kelp/pkg/node/images/archive"
)

// certificates is the file with the public CAs, on Debian and in the image. Go reads it.
const certificates = "/etc/ssl/certs/ca-certificates.crt"

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "mkimage:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	var img archive.Image
	set := flag.NewFlagSet("mkimage", flag.ContinueOnError)
	out := set.String("out", "", "output file, without extension")
	set.StringVar(&img.Ref, "ref", "", "full reference of the image")
	set.StringVar(&img.Arch, "arch", "", "architecture of the programs, by default that of this machine")
	set.StringVar(&img.User, "user", "", "numeric uid:gid to run as")
	cmd := set.Bool("cmd", false, "set the program as the default command, not as the entry point")
	set.BoolFunc("base", "add users and /tmp", func(string) error {
		img.Files = append(img.Files, base()...)
		return nil
	})
	set.BoolFunc("certificates", "add the public CAs that Debian trusts", func(string) error {
		data, err := os.ReadFile(certificates)
		img.Files = append(img.Files, archive.File{Path: certificates, Mode: 0o644, Data: data})
		return err
	})
	set.Func("file", "add a program", func(value string) error {
		file, err := readProgram(value)
		img.Files = append(img.Files, file)
		return err
	})
	set.Func("busybox", "add BusyBox, with a wget that accepts a timeout", func(value string) error {
		file, err := readBusyBox(value)
		img.Files = append(img.Files, file)
		return err
	})
	set.Func("link", "add a symbolic link", func(value string) error {
		path, target, ok := strings.Cut(value, ":")
		if !ok {
			return errors.New("want PATH:TARGET")
		}
		img.Files = append(img.Files, archive.File{Path: path, Link: target})
		return nil
	})
	if err := set.Parse(args); err != nil {
		return err
	}
	if *out == "" || img.Ref == "" || set.NArg() == 0 {
		return errors.New("-out, -ref and a program are required")
	}
	if *cmd {
		img.Cmd = set.Args()
	} else {
		img.Entrypoint = set.Args()
	}
	return write(*out, img)
}

// readProgram returns the file for a value of the form FILE:PATH.
func readProgram(value string) (archive.File, error) {
	from, to, ok := strings.Cut(value, ":")
	data, err := os.ReadFile(from)
	if err != nil || !ok {
		return archive.File{}, errors.Join(err, errors.New("want FILE:PATH"))
	}
	return archive.File{Path: to, Mode: 0o755, Data: data}, nil
}

func readBusyBox(value string) (archive.File, error) {
	file, err := readProgram(value)
	if err != nil {
		return archive.File{}, err
	}
	file.Data, err = acceptWgetTimeout(file.Data)
	return file, err
}

func write(out string, img archive.Image) error {
	var data bytes.Buffer
	digest, err := archive.Write(&data, img)
	if err != nil {
		return err
	}
	entry, err := json.Marshal(map[string]string{"ref": img.Ref, "digest": digest})
	if err != nil {
		return err
	}
	fmt.Printf("built image %s, %d KiB\n", img.Ref, data.Len()>>10)
	// Write the entry last, because the archive is not imported without it.
	if err := os.WriteFile(out+".tar", data.Bytes(), 0o644); err != nil {
		return err
	}
	return os.WriteFile(out+".json", append(entry, '\n'), 0o644)
}

func base() []archive.File {
	passwd := "root:x:0:0:root:/:/sbin/nologin\nnobody:x:65534:65534:nobody:/:/sbin/nologin\nnonroot:x:65532:65532:nonroot:/:/sbin/nologin\n"
	group := "root:x:0:\nnobody:x:65534:\nnonroot:x:65532:\n"
	return []archive.File{
		{Path: "/etc/passwd", Mode: 0o644, Data: []byte(passwd)},
		{Path: "/etc/group", Mode: 0o644, Data: []byte(group)},
		{Path: "/tmp", Mode: 0o1777, Dir: true},
	}
}

package s3keys

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"
)

const standard = "[default]\naws_access_key_id = id\naws_secret_access_key = hunter2/+#=\n"

func inUTF16(text string) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		data = binary.LittleEndian.AppendUint16(data, unit)
	}
	return string(data)
}

func TestFilesAreReadAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"AWS CLI":                standard,
		"Notepad":                "\ufeff" + strings.ReplaceAll(standard, "\n", "\r\n"),
		"PowerShell":             inUTF16("\ufeff" + standard),
		"no-break spaces":        strings.ReplaceAll(standard, " ", "\u00a0"),
		"several sections":       "[work]\naws_access_key_id = a\naws_secret_access_key = b\n" + standard,
		"variables":              "export AWS_ACCESS_KEY_ID=\"id\"\t# backups\nexport AWS_SECRET_ACCESS_KEY='hunter2/+#='",
		"s3cmd":                  "[default]\naccess_key = id\nsecret_key = hunter2/+#=\n",
		"rclone":                 "[store]\ntype = s3\naccess_key_id = id\nsecret_access_key = hunter2/+#=\n",
		"YAML":                   "accessKey: id\nsecretKey: hunter2/+#=\n",
		"AWS console":            "\ufeffAccess key ID,Secret access key\r\nid,hunter2/+#=\r\n",
		"AWS console, with user": "User name,Password,Access key ID,Secret access key,Console login link\nme,,id,hunter2/+#=,https://a.example\n",
		"variables on Windows":   inUTF16("\ufeffAWS_ACCESS_KEY_ID=\"id\"\r\nAWS_SECRET_ACCESS_KEY='hunter2/+#='\r\n"),
		"MinIO":                  `{"accessKey": "id", "secretKey": "hunter2/+#=", "api": "s3v4"}`,
		"IAM":                    `{"AccessKey": {"AccessKeyId": "id", "SecretAccessKey": "hunter2/+#="}}`,
	} {
		got, err := parse([]byte(text), "")
		if err != nil || got != (Keys{Access: "id", Secret: "hunter2/+#="}) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestErrorsNameCauseAndNoSecret(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                                     "found no keys",
		"hunter2":                              "found no keys",
		"[hunter2":                             "not closed",
		"{hunter2":                             "not valid JSON",
		"secretKey=hunter2":                    "access key (aws_access_key_id) is missing",
		"accessKey=a\nsecretKey=“hunter2”":     "typographic quotes",
		"accessKey=a\nsecretKey=hunter2\u200b": "invisible character",
		"[a]\nsecretKey=hunter2\n[b]\nsecretKey=b":   "2 sections",
		"[default]\ncredential_process=echo hunter2": "credential_process",
		"ID,Secret access key\na,hunter2\nb,c":       "2 rows",
		inUTF16(standard):                            "found no keys",
		"Access key ID;Secret access key\na;hunter2": "found no keys",
		"S3_ACCESS_KEY=a\nS3_SECRET_KEY=hunter2":     "found no keys",
	} {
		_, err := parse([]byte(text), "")
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestSelectedProfileHasNoFallback(t *testing.T) {
	t.Parallel()
	text := []byte(standard + "[work]\naccess_key=a\nsecret_key=b\n")
	if got, err := parse(text, "work"); err != nil || got.Access != "a" {
		t.Errorf("got %+v, %v", got, err)
	}
	if _, err := parse([]byte(standard), "work"); err == nil {
		t.Error("got the keys of another profile")
	}
}

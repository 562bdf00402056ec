# want: s3-without-keys.bad.yaml:3: s3.bucket: missing credentials; set s3.authFrom or s3.credentialsFile, or s3.instanceRole on EC2
s3:
  bucket: backups

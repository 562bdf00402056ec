# want: no-break-space.bad.yaml:2: dataDir: found an invisible character (U+00A0); remove it
data-dir: /mnt/ssd/kelp 

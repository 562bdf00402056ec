# want: no-break-space.bad.yaml:2: found a no-break space (U+00A0); replace it with a normal space
data-dir: /mnt/ssd/kelp 

# want: key-of-k3s.bad.yaml:2: docker: kelp has no cri-dockerd; remove the setting, or set container-runtime-endpoint
docker: true

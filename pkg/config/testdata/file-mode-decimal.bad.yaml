# want: file-mode-decimal.bad.yaml:2: kubeconfig.mode: 416 is the decimal form of a file mode; did you mean "0640"?
write-kubeconfig-mode: 416

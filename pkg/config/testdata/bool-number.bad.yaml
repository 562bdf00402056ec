# want: bool-number.bad.yaml:2: debug: "2" is not true or false
debug: 2

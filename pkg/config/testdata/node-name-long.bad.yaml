# want: node-name-long.bad.yaml:2: node.name: "gateway-building-7-floor-3-north.customer-name.plant-4.example.com" has 66 characters, but the label kubernetes.io/hostname of a node can have 63; set a shorter name
node-name: gateway-building-7-floor-3-north.customer-name.plant-4.example.com

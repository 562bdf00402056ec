# want: snapshot-retain.bad.yaml:3: snapshots.retain: "-1" is not a whole number without a sign
snapshots:
  retain: -1

package health

// StandbyDiverged is the code of a standby copy that can have writes which its volume lacks.
const StandbyDiverged Code = "standby-diverged"

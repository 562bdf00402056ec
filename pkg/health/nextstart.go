package health

// EndangerNextStart returns the problems of a machine because of which its next start would fail, or
// would not use the user's settings.
func EndangerNextStart(problems []Problem) []Problem {
	var found []Problem
	for _, p := range problems {
		if p.Code == ConfigInvalid || p.Code == StartInputInvalid || p.Code == StartFallback {
			found = append(found, p)
		}
	}
	return found
}

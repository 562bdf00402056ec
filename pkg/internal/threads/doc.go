// Package threads changes what Linux keeps for each thread, such as priorities, in the whole process.
package threads

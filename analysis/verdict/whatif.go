package problems

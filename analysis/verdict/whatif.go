package verdict

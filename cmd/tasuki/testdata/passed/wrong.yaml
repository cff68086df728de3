# The last release, with the inputs that it has passed wrongly. Each entry has "why" and "inputs". An input is a test with its case.
582d1ac: []

"""Lists the interfaces of a binary as lines of text, with one module for each kind."""

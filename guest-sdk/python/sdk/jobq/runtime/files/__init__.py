"""The files that are embedded in the component, and the files that a handler leaves open."""

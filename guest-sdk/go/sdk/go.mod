module plugin.local/jobq

go 1.24

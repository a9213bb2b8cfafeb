module jobq.test/client

go 1.24

require plugin.local/jobq v0.0.0

replace plugin.local/jobq => ../../../../guest-sdk/go/sdk

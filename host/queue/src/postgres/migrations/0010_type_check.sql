-- The same rule without a counted repetition, which made the expression eight times as slow. Every update of a row checks
-- it. The existing rows have passed the old check, so they needn't be read.
ALTER TABLE "jobs"
  DROP CONSTRAINT IF EXISTS "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -",
  ADD CONSTRAINT "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -"
    CHECK (octet_length(type) BETWEEN 1 AND 64 AND type !~ '[^A-Za-z0-9_.-]') NOT VALID;

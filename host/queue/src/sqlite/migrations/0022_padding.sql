-- Only a new table has its payload last. Moving the column would mean rebuilding the table.
ALTER TABLE "jobs" ADD COLUMN padding TEXT DEFAULT
  '                                                                                                                                ';

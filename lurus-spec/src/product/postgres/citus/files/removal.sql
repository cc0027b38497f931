SELECT CASE
  WHEN pg_is_in_recovery() THEN ''
  WHEN EXISTS (SELECT FROM pg_dist_node WHERE groupid > :workers AND noderole = 'primary' AND isactive) THEN 'used'
  WHEN EXISTS (SELECT FROM pg_dist_placement WHERE groupid > :workers) THEN 'used'
  ELSE 'unused'
END

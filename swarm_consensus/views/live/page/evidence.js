// Decisions and their evidence.

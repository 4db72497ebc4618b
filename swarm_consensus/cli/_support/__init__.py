"""Code that verbs and launch files share, or that a verb imports only when it needs it."""

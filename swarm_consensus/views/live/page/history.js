// The history page.

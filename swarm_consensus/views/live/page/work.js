// Tasks and missions.

export function addTaskAt() {}

# GO for a task that was added with `add_task_with_places` (docs/tasks.md). Each step has its own
# award, and is reported with `report_task`. STOP arrives on `task_order`.

# Further kinds for ReportTask: a pickup has ended, and the load was certainly not touched.
uint8 STOPPED_UNTOUCHED=5
uint8 FAILED_UNTOUCHED=6

TaskOrder order
string step                 # approach, pickup or dropoff; empty for a task with one place
TaskPlace place             # where this step takes place

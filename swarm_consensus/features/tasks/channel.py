"""The requests on tasks that the local channel carries. The operations validate themselves."""

from __future__ import annotations

from swarm_consensus.core.channel.endpoint import ChannelEndpoint, check_no_nul
from swarm_consensus.features.tasks.messages import TaskRequest, TaskResponse
from swarm_consensus.features.tasks.protocol.operations import AddTask, CancelTask


def _check(request: TaskRequest) -> None:
    operation = request.operation
    check_no_nul(request.request_id)
    if isinstance(operation, CancelTask):
        check_no_nul(operation.task, operation.reason)
    else:
        task = operation.task if isinstance(operation, AddTask) else operation.add.task
        check_no_nul(task.task, task.group, *task.capabilities)


ADD_TASK = ChannelEndpoint('add_task', TaskRequest, TaskResponse, _check)
ADD_TASK_WITH_DATA = ChannelEndpoint('add_task_with_data', TaskRequest, TaskResponse, _check)
CANCEL_TASK = ChannelEndpoint('cancel_task', TaskRequest, TaskResponse, _check)

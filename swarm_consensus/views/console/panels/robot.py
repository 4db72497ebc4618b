"""Panel for what each robot does, and for the details and the camera of one robot."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from dataclasses import replace

from aiohttp import web

from swarm_consensus.client import AsyncioSwarmClient
from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.features.agents.cameras import (
    CameraError,
    CameraRefusedError,
    MissingCameraError,
    Shot,
    cameras_of,
)
from swarm_consensus.views.activities import ActivityKind, RobotActivity, activities
from swarm_consensus.views.console.panel import Collections, Panel
from swarm_consensus.views.console.responses import json_response, refusal
from swarm_consensus.views.detectors import DetectorState
from swarm_consensus.views.live.listener import Listener
from swarm_consensus.views.robot_reports import RobotDetails
from swarm_consensus.views.values import RobotRow, SwarmView

# inference_node draws the boxes into the image that it has examined, so the two always match.
BOXES = 'detections_image'
IMAGE_S = 5.0
IMAGE_SIDE_MAX = 800
SUBJECTS_MAX = 12
LINKS_MAX = 12
_TONES = {
    ActivityKind.WORKING: 'busy',
    ActivityKind.WAITING: '',
    ActivityKind.IDLE: '',
    ActivityKind.HELD: 'warn',
    ActivityKind.UNAVAILABLE: 'warn',
    ActivityKind.UNKNOWN: 'unknown',
}


class RobotPanel(Panel):
    """Serves the collection `activities`, and the sheet of a robot."""

    def collections(self, view: SwarmView) -> Collections:
        """Return the collection `activities`."""
        return {'activities': {robot: _activity(each) for robot, each in activities(view).items()}}

    def routes(self) -> list[web.RouteDef]:
        """Return the routes."""
        return [web.get('/api/robot', self._robot), web.get('/api/robot/image', self._image)]

    async def _find(self, request: web.Request) -> tuple[SwarmView, RobotRow]:
        name = request.query.get('robot')
        if not name:
            raise refusal(web.HTTPBadRequest, "name the robot, as in '?robot=robot_1'")
        view = await self.context.look()
        row = next((each for each in view.robots if each.robot == name), None)
        if row is None:
            raise refusal(web.HTTPNotFound, f"there is no robot '{name}'")
        return view, row

    def _details(self, robot: str) -> RobotDetails:
        source = self.context.source
        return source.details_of(robot) if isinstance(source, Listener) else RobotDetails()

    async def _has_token(self, request: web.Request) -> bool:
        if 'Authorization' not in request.headers:
            return False
        try:
            await self.context.authorize(request)
        except web.HTTPClientError:
            return False
        return True

    async def _robot(self, request: web.Request) -> web.Response:
        has_token = await self._has_token(request)
        view, row = await self._find(request)
        robot = row.robot
        details = self._details(robot)
        warnings = tuple(each for each in details.warnings if has_token or not each.log_only)
        beliefs = [
            {
                'subject': subject.subject,
                'choice': belief.choice,
                'confidence': round(belief.confidence, 4) if belief.probabilities else None,
                'age_s': round(belief.age_s, 1),
                'fresh': belief.fresh,
                'apart': belief.apart,
            }
            for subject in view.subjects
            for belief in subject.beliefs
            if belief.robot == robot
        ]
        beliefs.sort(key=lambda each: not each['fresh'])
        links = [each for each in view.link_rows if each.robot == robot]
        return json_response(
            {
                'status': row,
                'details': replace(details, warnings=warnings),
                'private_warnings': len(details.warnings) - len(warnings),
                'findings': [each for each in view.findings if robot in each.robots],
                'detectors': [each for each in view.detectors if each.robot == robot],
                'beliefs': beliefs[:SUBJECTS_MAX],
                'beliefs_left_out': len(beliefs[SUBJECTS_MAX:]),
                'links': links[:LINKS_MAX],
                'links_left_out': len(links[LINKS_MAX:]),
                'in_process': self.context.in_process,
            }
        )

    async def _image(self, request: web.Request) -> web.Response:
        """Return the next image. Its subscription ends with the request."""
        await self.context.authorize(request)
        view, row = await self._find(request)
        if not row.heard:
            raise refusal(web.HTTPServiceUnavailable, f'{row.robot} is not heard')
        camera = request.query.get('camera', '')
        detects = any(
            each.robot == row.robot and each.state in (DetectorState.WORKING, DetectorState.WARNING)
            for each in view.detectors
        )

        async def look(client: AsyncioSwarmClient) -> Shot:
            cameras = cameras_of(client)
            try:
                return await cameras.look('', camera or (BOXES if detects else ''), IMAGE_S)
            except MissingCameraError:
                if camera or not detects:
                    raise
                # swarm.yaml has renamed the topic with the boxes.
                return await cameras.look('', '', IMAGE_S)

        try:
            _, shot = await self.context.ask(row.robot, look)
            clock_s = self._details(row.robot).clock_s
            image, stamp_ns = await asyncio.to_thread(shot.jpeg, IMAGE_SIDE_MAX)
        except CameraRefusedError as error:
            raise refusal(web.HTTPForbidden, error.reason) from None
        except MissingCameraError as error:
            raise refusal(web.HTTPNotFound, error.reason) from None
        except CameraError as error:
            raise refusal(web.HTTPServiceUnavailable, error.reason) from None
        about = {
            'camera': shot.camera,
            'others': shot.others,
            'boxes': shot.camera == BOXES,
            'age_s': clock_s - stamp_ns / 1e9 if stamp_ns and clock_s is not None else None,
        }
        headers = {'Swarm-Image': json_text(about)}
        return web.Response(body=image, content_type='image/jpeg', headers=headers)


def _activity(activity: RobotActivity) -> Mapping[str, object]:
    return {
        'kind': activity.kind,
        'tone': _TONES[activity.kind],
        'text': activity.text,
        'reason': activity.reason,
        'task': activity.task,
        'battery': activity.battery,
    }

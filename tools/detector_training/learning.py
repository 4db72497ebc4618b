"""The training loop of the detector: augmentation, optimizer and loss."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np
from PIL import Image
import torch
from torch import Tensor, nn

from detector_training.network import CELL, SIDE, Network, centres
from detector_training.views import HEIGHT, IGNORED, NOTHING, SIDE_MIN, WIDTH, Views
from swarm_consensus.simulation.embedded.arena import LABELS

# Images per batch, and their width and height. Crops leave out most of the background.
CROPS, WHOLE = (16, (160, 112)), (6, (WIDTH, HEIGHT))
WHOLE_SHARE = 0.25
ADAM_RATE, MUON_RATE, MOMENTUM, DECAY = 3e-3, 0.02, 0.9, 0.02
WARM_UP_STEPS = 100
# Fractions of images that get a lower resolution, noise or gray letterbox bars.
COARSE, NOISY, PADDED = 0.25, 0.2, 0.1
# The default image size of the simulation, relative to the network's input.
COARSEST = 0.2
GRAY = 114
# Cells within this fraction of an object's size from its centre predict it; at least one does.
MIDDLE_SHARE, MIDDLE_PX = 0.15, 0.8 * CELL


def learn(views: Views, steps: int, seed: int, report: Callable[[int, float], None]) -> Network:
    """
    Train a network on views.

    :param report: called every 100 steps with the step and the recent mean loss.
    """
    torch.manual_seed(seed)
    random = np.random.default_rng(seed)
    network: Network = Network(len(LABELS)).to(memory_format=torch.channels_last)
    trained = [each for each in network.parameters() if each.requires_grad]
    hidden = [each for each in trained if each.ndim == 4][1:-1]
    momenta = {weights: torch.zeros_like(weights) for weights in hidden}
    adam = torch.optim.Adam(each for each in trained if each not in momenta)
    mean = 0.0
    for step in range(1, steps + 1):
        chosen = batch(views, random, *(WHOLE if random.random() < WHOLE_SHARE else CROPS))
        images = torch.from_numpy(chosen.pictures).permute(0, 3, 1, 2) / 255.0
        boxes, labels = torch.from_numpy(chosen.boxes), torch.from_numpy(chosen.labels)
        loss = loss_of(network(images), boxes, labels, centres(*images.shape[2:]))
        network.zero_grad()
        loss.backward()
        nn.utils.clip_grad_norm_(network.parameters(), 10.0)
        rate = min(step / WARM_UP_STEPS, 1.0 - step / steps)
        adam.param_groups[0]['lr'] = rate * ADAM_RATE
        adam.step()
        for weights, momentum in momenta.items():
            _muon_step(weights, momentum, rate * MUON_RATE)
        mean += (float(loss.detach()) - mean) / min(step, 100)
        if step % 100 == 0:
            report(step, mean)
    # Inference sees whole images, so batch normalization takes its statistics from those.
    wholes = (torch.from_numpy(batch(views, random, *WHOLE).pictures) for _ in range(100))
    torch.optim.swa_utils.update_bn((each.permute(0, 3, 1, 2) / 255.0 for each in wholes), network)
    return network


def _muon_step(weights: Tensor, momentum: Tensor, rate: float) -> None:
    """Step along the orthogonalized momentum. torch.optim.Muon does not take convolutions."""
    momentum.lerp_(weights.grad, 1.0 - MOMENTUM)
    update = weights.grad.lerp(momentum, MOMENTUM).flatten(1)
    update /= update.norm() + 1e-7
    for _ in range(5):  # Newton-Schulz iteration, with the coefficients of torch.optim.Muon
        gram = update @ update.T
        update = 3.4445 * update + (2.0315 * gram @ gram - 4.775 * gram) @ update
    weights.data.mul_(1.0 - rate * DECAY).sub_(update.view(weights.shape), alpha=rate)


def batch(views: Views, random: np.random.Generator, count: int, size: tuple[int, int]) -> Views:
    """Return augmented crops of random views, most of them around an object."""
    crops = Views.empty(count, size)
    for slot, number in enumerate(random.integers(0, len(views.pictures), count)):
        boxes, labels = views.boxes[number], views.labels[number].copy()
        zoom = max(size[0] / WIDTH, random.uniform(0.5, 1.3))
        window = np.asarray(size) / zoom
        slack = np.maximum((WIDTH, HEIGHT) - window, 0.0)
        corner = random.random(2) * slack
        if (labels >= 0).any() and random.random() < 0.8:
            box = random.choice(boxes[labels >= 0])
            corner = (box[:2] + box[2:]) / 2 - random.uniform(0.15, 0.85, 2) * window
            corner = np.clip(corner, 0.0, slack)
        detail = random.uniform(COARSEST, 0.7) if random.random() < COARSE else 1.0
        image = Image.fromarray(views.pictures[number]).resize(
            (round(size[0] * detail), round(size[1] * detail)),
            Image.Resampling.NEAREST if random.random() < 0.5 else Image.Resampling.BILINEAR,
            (*corner, *np.minimum(corner + window, (WIDTH, HEIGHT))),
        )
        pixels = crops.pictures[slot]
        pixels[:] = _recolored(image, random).resize(size, Image.Resampling.BILINEAR)
        if random.random() < NOISY:
            noise = random.standard_normal(pixels.shape, np.float32) * random.uniform(0.0, 30.0)
            pixels[:] = np.clip(pixels + noise, 0, 255)
        bar = int(random.integers(size[1] // 6)) if random.random() < PADDED else 0
        pixels[:bar] = pixels[size[1] - bar :] = GRAY
        boxes = (boxes - np.tile(corner, 2)) * zoom
        area = (boxes[:, 2:] - boxes[:, :2]).prod(axis=1)
        boxes = np.clip(boxes, (0, bar) * 2, (size[0], size[1] - bar) * 2)
        sides = boxes[:, 2:] - boxes[:, :2]
        unclear = sides.min(axis=1) < max(SIDE_MIN, 2.0 / detail)
        labels[unclear | (sides.prod(axis=1) < 0.15 * area)] = IGNORED
        labels[sides.min(axis=1) <= 0.0] = NOTHING
        if random.random() < 0.5:
            pixels[:] = pixels[:, ::-1]
            boxes[:, [0, 2]] = size[0] - boxes[:, [2, 0]]
        crops.boxes[slot], crops.labels[slot] = boxes, labels
    return crops


def _recolored(image: Image.Image, random: np.random.Generator) -> Image.Image:
    """Shuffle the channels and vary gain and gamma: renderers differ in their tone curves."""
    curve = np.linspace(0.0, 1.0, 256) ** random.uniform(0.4, 1.2) * random.uniform(0.6, 1.2)
    tables = np.clip(255 * curve * random.uniform(0.92, 1.08, (3, 1)), 0, 255).astype(np.uint8)
    channels = image.point(tables.ravel().tolist()).split()
    return Image.merge('RGB', [channels[number] for number in random.permutation(3)])


def loss_of(answers: Tensor, boxes: Tensor, labels: Tensor, cells: Tensor) -> Tensor:
    """
    Return the loss of the predictions.

    Boxes are scored by overlap (Rezatofighi et al., CVPR 2019) and edge error. The target score is
    the box's overlap (Li et al., NeurIPS 2020), so the best box of each object is kept.
    """
    middles, sizes = (boxes[..., :2] + boxes[..., 2:]) / 2, boxes[..., 2:] - boxes[..., :2]
    reach = (sizes * MIDDLE_SHARE).clamp(min=MIDDLE_PX)
    # Shape (n, objects, cells).
    away = ((cells.T - middles[:, :, None]).abs() / reach[:, :, None]).amax(3)
    away[labels == NOTHING] = torch.inf
    nearest, which = away.min(1)
    label = torch.gather(labels, 1, which)
    picture, cell = torch.nonzero((nearest <= 1.0) & (label >= 0), as_tuple=True)
    thing = which[picture, cell]
    truth = boxes[picture, thing]
    found = answers[picture, :, cell]
    middle = cells.T[cell] + found[:, :2] * CELL
    half = found[:, 2:4].clamp(max=5.0).exp() * SIDE / 2
    box = torch.cat([middle - half, middle + half], 1)
    overlap, apart = _overlap(box, truth)
    scale = sizes[picture, thing].repeat(1, 2)
    edges = ((box - truth).abs() / scale).clamp(max=1.0).mean(1)
    objectness = answers[:, 4]
    wanted = torch.zeros_like(objectness)
    # The target falls off from the centre, so that each object has one local maximum.
    wanted[picture, cell] = overlap.detach() * (1.0 - 0.3 * nearest[picture, cell] ** 2)
    wrong = nn.functional.binary_cross_entropy_with_logits(objectness, wanted, reduction='none')
    # Most cells are easy background and would dominate the loss.
    weights = objectness.detach().sigmoid() ** 0.5
    weights[(nearest <= 2.0) & (label == IGNORED)] = 0.0
    misnamed = nn.functional.cross_entropy(found[:, 5:], label[picture, cell], reduction='none')
    # Large objects have many cells, and must not outweigh small ones.
    shares = MIDDLE_PX / reach[picture, thing].prod(1).sqrt()
    weights[picture, cell] = shares
    located = (shares * (2.0 * (1.0 - overlap + apart) + 3.0 * edges + 3.0 * misnamed)).sum()
    return (located + 2.0 * (wrong * weights).sum()) / shares.sum().clamp(min=1.0)


def _overlap(box: Tensor, truth: Tensor) -> tuple[Tensor, Tensor]:
    """Return the IoU and the fraction of the enclosing box that neither box covers."""
    low, high = torch.maximum(box[:, :2], truth[:, :2]), torch.minimum(box[:, 2:], truth[:, 2:])
    common = (high - low).clamp(min=0.0).prod(1)
    union = (box[:, 2:] - box[:, :2]).prod(1) + (truth[:, 2:] - truth[:, :2]).prod(1) - common
    hull = torch.maximum(box[:, 2:], truth[:, 2:]) - torch.minimum(box[:, :2], truth[:, :2])
    around = hull.prod(1)
    return common / union, (around - union) / around

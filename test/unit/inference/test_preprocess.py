"""Tests of preprocessing against a slow per-pixel reference in plain Python."""

from __future__ import annotations

from array import array
from dataclasses import replace
import math
import random

import numpy as np
from PIL import Image
import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.inference.errors import FrameError, ModelError
from swarm_consensus.inference.pixels import ENCODINGS, Pixels, view_pixels
from swarm_consensus.inference.preprocess import (
    ImagePreprocessor,
    ScanPreprocessor,
    TensorPreprocessor,
)
from swarm_consensus.inference.spec import Color, Fit, InputKind, Layout, Resize, ScanFill, Spec

PIXELS_MAX = 1_000_000
LABELS = ('a', 'b')
FLOAT32 = np.dtype(np.float32)


def spec_of(**arguments) -> Spec:
    return Spec(
        input=arguments.pop('input', InputKind.IMAGE), model='m.onnx', labels=LABELS, **arguments
    )


class Picture:
    """Random image in a given encoding, laid out as in a ROS message."""

    def __init__(self, dice: random.Random, encoding: str, height: int, width: int, padding: int):
        kind, self.per_pixel, self.color = ENCODINGS[encoding]
        self.encoding, self.height, self.width = encoding, height, width
        self.big = dice.random() < 0.5 and kind != 'u1'
        dtype = np.dtype(kind).newbyteorder('>' if self.big else '<')
        shape = (height, width, self.per_pixel)
        if kind == 'f4':
            values = [dice.uniform(-5, 5) for _ in range(math.prod(shape))]
        else:
            largest = 255 if kind == 'u1' else 65535
            values = [dice.randint(0, largest) for _ in range(math.prod(shape))]
        self.values = np.array(values, np.float64).astype(kind).reshape(shape)
        row = width * self.per_pixel * dtype.itemsize
        self.step = row + padding
        lines = [self.values[y].astype(dtype).tobytes() + b'\xee' * padding for y in range(height)]
        self.data = array('B', b''.join(lines))
        self.auto_scale = {'u1': 1 / 255, 'u2': 1 / 65535, 'f4': 1.0}[kind]

    def view(self) -> Pixels:
        return view_pixels(
            self.data,
            encoding=self.encoding,
            height=self.height,
            width=self.width,
            step=self.step,
            is_bigendian=self.big,
            pixels_max=PIXELS_MAX,
        )

    def channels_of(self, y: int, x: int, wanted: Color) -> list[float]:
        """Return one pixel in the model's colour format."""
        pixel = [float(v) for v in self.values[y, x]]
        if self.color is Color.GRAY:
            return pixel * wanted.channels
        red, green, blue = pixel[:3] if self.color is not Color.BGR else pixel[2::-1]
        if wanted is Color.GRAY:
            return [0.299 * red + 0.587 * green + 0.114 * blue]
        return [red, green, blue] if wanted is Color.RGB else [blue, green, red]


def slow_twin(spec: Spec, picture: Picture, height: int, width: int) -> np.ndarray:
    """Return the expected model input, with shape (height, width, channels)."""
    top, left, bottom, right = 0, 0, picture.height, picture.width
    if spec.crop:
        left = min(round(picture.width * spec.crop[0]), picture.width - 1)
        right = max(left + 1, round(picture.width * spec.crop[2]))
        top = min(round(picture.height * spec.crop[1]), picture.height - 1)
        bottom = max(top + 1, round(picture.height * spec.crop[3]))
    rows, columns = bottom - top, right - left
    if spec.fit is Fit.CROP:
        if columns * height > rows * width:
            kept = max(1, round(rows * width / height))
            left += (columns - kept) // 2
            columns = kept
        else:
            kept = max(1, min(rows, round(columns * height / width)))
            top += (rows - kept) // 2
            rows = kept
    if spec.fit in (Fit.LETTERBOX, Fit.LETTERBOX_CORNER):
        factor = min(height / rows, width / columns)
        inner_rows = min(height, max(1, round(rows * factor)))
        inner_columns = min(width, max(1, round(columns * factor)))
        inside = replace(
            spec,
            fit=Fit.STRETCH,
            crop=(
                left / picture.width,
                top / picture.height,
                right / picture.width,
                bottom / picture.height,
            ),
        )
        gray = 114 / 255 / picture.auto_scale * (spec.scale or picture.auto_scale)
        means = np.array(spec.mean or (0.0,))
        result = np.zeros((height, width, spec.color.channels))
        result[:] = (gray - means) / np.array(spec.std or (1.0,))
        y = (height - inner_rows) // 2 if spec.fit is Fit.LETTERBOX else 0
        x = (width - inner_columns) // 2 if spec.fit is Fit.LETTERBOX else 0
        part = slow_twin(inside, picture, inner_rows, inner_columns)
        result[y : y + inner_rows, x : x + inner_columns] = part
        return result
    result = np.zeros((height, width, spec.color.channels))
    for i in range(height):
        for j in range(width):
            y = (i + 0.5) * rows / height - 0.5
            x = (j + 0.5) * columns / width - 0.5
            if spec.resize is Resize.NEAREST:
                near_y = min(math.floor((i + 0.5) * rows / height), rows - 1)
                near_x = min(math.floor((j + 0.5) * columns / width), columns - 1)
                values = picture.channels_of(top + near_y, left + near_x, spec.color)
            else:
                y, x = min(max(y, 0.0), rows - 1.0), min(max(x, 0.0), columns - 1.0)
                y0, x0 = math.floor(y), math.floor(x)
                y1, x1 = min(y0 + 1, rows - 1), min(x0 + 1, columns - 1)
                corners = [
                    np.array(picture.channels_of(top + v, left + u, spec.color))
                    for v, u in ((y0, x0), (y0, x1), (y1, x0), (y1, x1))
                ]
                upper = corners[0] * (1 - (x - x0)) + corners[1] * (x - x0)
                lower = corners[2] * (1 - (x - x0)) + corners[3] * (x - x0)
                values = upper * (1 - (y - y0)) + lower * (y - y0)
            for c, pixel in enumerate(values):
                mean = spec.mean[c % len(spec.mean)] if spec.mean else 0.0
                std = spec.std[c % len(spec.std)] if spec.std else 1.0
                scale = spec.scale or picture.auto_scale
                result[i, j, c] = (pixel * scale - mean) / std
    return result


def in_layout(spec: Spec, picture: np.ndarray) -> np.ndarray:
    if spec.layout is Layout.NCHW:
        return picture.transpose(2, 0, 1)[None]
    return picture[None] if spec.layout is Layout.NHWC else picture.reshape(1, -1)


def random_case(dice: random.Random) -> tuple[Spec, Picture, int, int]:
    encoding = dice.choice(list(ENCODINGS))
    color = dice.choice(list(Color))
    height, width = dice.randint(1, 7), dice.randint(1, 7)
    channels = color.channels
    crop = ()
    if dice.random() < 0.4:
        x, y = sorted(dice.sample(range(9), 2)), sorted(dice.sample(range(9), 2))
        crop = (x[0] / 8, y[0] / 8, x[1] / 8, y[1] / 8)
    normalised = dice.random() < 0.6
    spec = spec_of(
        layout=dice.choice(list(Layout)),
        color=color,
        resize=dice.choice([Resize.NEAREST, Resize.BILINEAR]),
        fit=dice.choice(list(Fit)),
        crop=crop,
        scale=dice.choice([0.0, 0.0, 1.0, 0.01]),
        mean=tuple(dice.uniform(0, 1) for _ in range(dice.choice([1, channels])))
        if normalised
        else (),
        std=tuple(dice.uniform(0.2, 2) for _ in range(dice.choice([1, channels])))
        if normalised
        else (),
        input_height=height,
        input_width=width,
    )
    same_size = dice.random() < 0.25
    picture = Picture(
        dice,
        encoding,
        height if same_size else dice.randint(1, 12),
        width if same_size else dice.randint(1, 12),
        dice.choice([0, 0, 1, 4, 7]),
    )
    return spec, picture, height, width


def shape_for(spec: Spec, height: int, width: int) -> tuple[int, ...]:
    channels = spec.color.channels
    return {
        Layout.NCHW: (1, channels, height, width),
        Layout.NHWC: (1, height, width, channels),
        Layout.FLAT: (1, height * width * channels),
    }[spec.layout]


def rounding(spec: Spec, picture: Picture) -> float:
    """Return one level of the image in the input: OpenCV interpolates integers to integers."""
    if spec.resize is Resize.NEAREST or picture.values.dtype.kind == 'f':
        return 0.0
    return (spec.scale or picture.auto_scale) / min(spec.std or (1.0,))


@seeds(100)
def test_image_preprocessing_matches_the_reference_implementation(seed):
    spec, picture, height, width = random_case(random.Random(seed))
    preprocessor = ImagePreprocessor(spec, shape_for(spec, height, width), FLOAT32)
    # Write the image twice with another in between: no state may leak between frames.
    other = Picture(random.Random(-seed - 1), picture.encoding, picture.height, picture.width, 0)
    for one in (picture, other, picture):
        preprocessor.write(one.view())
        wanted = in_layout(spec, slow_twin(spec, one, height, width))
        tolerance = 2e-5 * max(1.0, float(np.abs(wanted).max())) + rounding(spec, one)
        assert np.abs(preprocessor.buffer - wanted).max() <= tolerance, f'seed {seed}: {spec}'


@seeds(40)
def test_antialiasing_agrees_with_pillow_in_every_encoding_and_layout(seed):
    dice = random.Random(seed)
    picture = Picture(dice, dice.choice(sorted(ENCODINGS)), 16, 24, dice.choice([0, 4]))
    color, layout = dice.choice([Color.RGB, Color.BGR]), dice.choice([Layout.NCHW, Layout.NHWC])
    spec = spec_of(
        resize=Resize.BILINEAR_ANTIALIAS, color=color, layout=layout, crop=(0.25, 0, 1, 0.5)
    )
    preprocessor = ImagePreprocessor(spec, shape_for(spec, 3, 5), FLOAT32)
    preprocessor.write(picture.view())
    part = [[picture.channels_of(y, x, color) for x in range(6, 24)] for y in range(8)]
    planes = np.array(part, np.float32).transpose(2, 0, 1) * np.float32(picture.auto_scale)
    wanted = np.stack([Image.fromarray(p).resize((5, 3), Image.BILINEAR) for p in planes])
    if layout is Layout.NHWC:
        wanted = wanted.transpose(1, 2, 0)
    np.testing.assert_allclose(preprocessor.buffer[0], wanted, atol=1.01 / 255)


@pytest.mark.parametrize('kind', ['float16', 'float64'])
def test_other_float_dtypes_give_the_same_values(kind):
    spec = spec_of(mean=(0.5,), std=(0.25,), resize=Resize.NEAREST)
    picture = Picture(random.Random(1), 'rgb8', 9, 11, 2)
    preprocessor = ImagePreprocessor(spec, (1, 3, 4, 5), np.dtype(kind))
    preprocessor.write(picture.view())
    assert preprocessor.buffer.dtype == kind
    wanted = in_layout(spec, slow_twin(spec, picture, 4, 5))
    assert np.allclose(preprocessor.buffer, wanted, atol=2e-3 if kind == 'float16' else 1e-5)


@pytest.mark.parametrize(('encoding', 'divisor'), [('rgb8', 1.0), ('mono16', 257.0)])
def test_uint8_model_gets_unscaled_pixels(encoding, divisor):
    spec = spec_of(resize=Resize.NEAREST)
    picture = Picture(random.Random(2), encoding, 6, 6, 0)
    preprocessor = ImagePreprocessor(spec, (1, 3, 3, 3), np.dtype(np.uint8))
    preprocessor.write(picture.view())
    plain = slow_twin(spec_of(resize=Resize.NEAREST, scale=1.0), picture, 3, 3)
    wanted = np.rint(in_layout(spec, plain) / divisor)
    assert (preprocessor.buffer == wanted).all()


def test_uint8_model_rejects_normalisation():
    with pytest.raises(ModelError, match='set scale to 1 and leave mean and std empty'):
        ImagePreprocessor(spec_of(mean=(0.5,)), (1, 3, 4, 4), np.dtype(np.uint8))


@pytest.mark.filterwarnings('error')
@pytest.mark.parametrize('side', [2, 3])
def test_non_finite_pixels_are_replaced_by_nan_value(side):
    values = np.array([[1.0, np.nan], [np.inf, -np.inf]], '<f4')
    pixels = view_pixels(
        values.tobytes(),
        encoding='32FC1',
        height=2,
        width=2,
        step=8,
        is_bigendian=False,
        pixels_max=PIXELS_MAX,
    )
    spec = spec_of(color=Color.GRAY, nan_value=7.0)
    preprocessor = ImagePreprocessor(spec, (1, 1, side, side), FLOAT32)
    preprocessor.write(pixels)
    assert np.isfinite(preprocessor.buffer).all()
    if side == 2:
        assert preprocessor.buffer.reshape(-1).tolist() == [1.0, 7.0, 7.0, 7.0]


def test_input_image_is_not_copied():
    picture = Picture(random.Random(3), 'bgr8', 8, 8, 0)
    assert np.shares_memory(picture.view().rows(), np.frombuffer(picture.data, np.uint8))


def test_unaligned_row_stride_is_read_correctly():
    # 3 pixels of 2 bytes plus 1 byte of padding: every second row starts at an odd address.
    spec = spec_of(color=Color.GRAY)
    picture = Picture(random.Random(4), 'mono16', 3, 3, 1)
    preprocessor = ImagePreprocessor(spec, (1, 1, 3, 3), FLOAT32)
    preprocessor.write(picture.view())
    assert np.allclose(preprocessor.buffer, in_layout(spec, slow_twin(spec, picture, 3, 3)))


@pytest.mark.parametrize(
    ('changes', 'said'),
    [
        ({'encoding': 'nv24'}, "'nv24' is not supported: have the driver publish another, such as"),
        ({'encoding': 'bayer_rggb8', 'height': 1}, '4 x 1 pixels are too few for the colours'),
        ({'encoding': 'yuyv', 'width': 1}, '1 x 4 pixels are too few for the colours'),
        ({'encoding': 'nv12', 'height': 3, 'width': 12, 'data': bytes(47)}, 'where 48 are needed'),
        ({'height': 0}, '4 x 0 pixels'),
        ({'height': 2**32 - 1}, 'more than image_pixels_max'),
        ({'step': 11}, 'a row of 4 rgb8 pixels is 12'),
        ({'step': 13}, '48 bytes of data where 51 are needed'),
        ({'step': 2**32 - 1}, 'bytes of data where'),
        ({'data': b''}, '0 bytes of data where 48 are needed'),
    ],
)
def test_images_with_inconsistent_metadata_are_rejected(changes, said):
    arguments = {
        'data': bytes(48),
        'encoding': 'rgb8',
        'height': 4,
        'width': 4,
        'step': 12,
        'is_bigendian': False,
        'pixels_max': PIXELS_MAX,
    } | changes
    with pytest.raises(FrameError, match=said):
        view_pixels(arguments.pop('data'), **arguments)


# -- scans and tensors ----------------------------------------------------------------------------


def scan_twin(spec: Spec, ranges: list[float], low: float, high: float, count: int) -> list[float]:
    sensor_high, high = high, spec.scan_range_max or high
    fill = {ScanFill.RANGE_MAX: high, ScanFill.RANGE_MIN: low, ScanFill.ZERO: 0.0}[spec.scan_nan]
    clean = [
        min(max(r, low), high) if math.isinf(r) or low <= r <= sensor_high else fill for r in ranges
    ]
    result = []
    for i in range(count):
        place = 0.0 if count == 1 else i * (len(clean) - 1) / (count - 1)
        if spec.resize is Resize.NEAREST:
            value = clean[round(place)]
        else:
            first = math.floor(place)
            second = min(first + 1, len(clean) - 1)
            value = clean[first] * (1 - (place - first)) + clean[second] * (place - first)
        mean = spec.mean[0] if spec.mean else 0.0
        std = spec.std[0] if spec.std else 1.0
        result.append((value * (spec.scale or 1.0) - mean) / std)
    return result


@seeds(50)
def test_scan_preprocessing_matches_the_reference_implementation(seed):
    dice = random.Random(seed)
    spec = spec_of(
        input=InputKind.LASER_SCAN,
        resize=dice.choice(list(Resize)),
        scan_nan=dice.choice(list(ScanFill)),
        scan_range_max=dice.choice([0.0, 5.0]),
        scale=dice.choice([0.0, 0.5]),
        mean=dice.choice([(), (1.0,)]),
        std=dice.choice([(), (2.0,)]),
    )
    size = dice.randint(1, 20)
    ranges = [
        dice.choice([dice.uniform(-1, 20), dice.uniform(0, 8), math.nan, math.inf, -math.inf])
        for _ in range(size)
    ]
    count = dice.choice([size, dice.randint(1, 25)])
    preprocessor = ScanPreprocessor(spec, (1, count), FLOAT32)
    preprocessor.write(np.array(ranges, np.float32), 0.1, 8.0)
    wanted = scan_twin(spec, ranges, 0.1, 8.0, count)
    assert np.allclose(preprocessor.buffer, [wanted], atol=1e-5), f'seed {seed}: {spec} {ranges}'


def test_infinite_range_becomes_range_max_regardless_of_nan_value():
    spec = spec_of(input=InputKind.LASER_SCAN, scan_nan=ScanFill.ZERO)
    preprocessor = ScanPreprocessor(spec, (1, 3), FLOAT32)
    preprocessor.write(np.array([np.inf, np.nan, -np.inf], np.float32), 0.5, 9.0)
    assert preprocessor.buffer.tolist() == [[9.0, 0.0, 0.5]]


def test_out_of_range_scan_readings_are_treated_as_invalid():
    """Out-of-range readings are invalid, but those beyond `scan_range_max` are only clamped."""
    spec = spec_of(input=InputKind.LASER_SCAN, scan_range_max=5.0, scan_nan=ScanFill.ZERO)
    preprocessor = ScanPreprocessor(spec, (1, 4), FLOAT32)
    for range_max, last in ((9.0, 0.0), (0.0, 5.0)):
        preprocessor.write(np.array([0.0, 2.0, 7.0, 12.0], np.float32), 0.5, range_max)
        assert preprocessor.buffer.tolist() == [[0.0, 2.0, 5.0, last]]
    preprocessor = ScanPreprocessor(spec_of(input=InputKind.LASER_SCAN), (1, 2), FLOAT32)
    preprocessor.write(np.array([0.0, 2.0], np.float32), 0.5, 9.0)
    assert preprocessor.buffer.tolist() == [[9.0, 2.0]]


@pytest.mark.parametrize('limits', [(0.0, 0.0), (0.1, math.inf), (math.nan, 5.0), (6.0, 5.0)])
def test_a_scan_without_limits_is_refused(limits):
    spec = spec_of(input=InputKind.LASER_SCAN)
    preprocessor = ScanPreprocessor(spec, (1, 3), FLOAT32)
    with pytest.raises(FrameError, match='set scan_range_max'):
        preprocessor.write(np.zeros(3, np.float32), *limits)


def test_a_scan_without_ranges_is_refused():
    preprocessor = ScanPreprocessor(spec_of(input=InputKind.LASER_SCAN), (1, 3), FLOAT32)
    with pytest.raises(FrameError, match='has no ranges'):
        preprocessor.write(np.zeros(0, np.float32), 0.1, 8.0)


def test_a_tensor_is_normalised_and_shaped():
    spec = spec_of(input=InputKind.TENSOR, scale=2.0, mean=(1.0,), std=(0.5,))
    preprocessor = TensorPreprocessor(spec, (1, 2, 3), FLOAT32)
    preprocessor.write(np.arange(6, dtype=np.float32))
    assert preprocessor.buffer.tolist() == [[[-2.0, 2.0, 6.0], [10.0, 14.0, 18.0]]]


def test_a_tensor_of_another_length_is_refused():
    preprocessor = TensorPreprocessor(spec_of(input=InputKind.TENSOR), (1, 2, 3), FLOAT32)
    with pytest.raises(FrameError, match=r'5 values where the model takes 6 \(shape \[1, 2, 3\]\)'):
        preprocessor.write(np.zeros(5, np.float32))

"""The parameters of inference_node and detections_node."""

from __future__ import annotations

from dataclasses import replace
from typing import Annotated, Literal

from swarm_consensus.core.base.parameter import Option, SettingsGroup


class InferenceSettings(SettingsGroup):
    """The model, its input and its output."""

    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    robot: str = ''
    """Name of this robot in its beliefs. Empty: the last part of the namespace."""
    task: Annotated[Literal['classification', 'detection', 'regression'], Option(tier='main')] = (
        'classification'
    )
    """Task of the model. `classification`: it gives evidence on `subject`. `detection`: it finds
    objects in images, and publishes them on `detections`. `regression`: it measures the `numbers`
    of `subject`. In swarm.yaml, a subject with `detect` implies `detection`."""
    subject: Annotated[str, Option(tier='main')] = ''
    """The subject on which the model gives evidence. In swarm.yaml, a detector without one answers
    each subject with `detect` that no other entry of the robot names."""
    detect: tuple[str, ...] = ()
    """The subjects that a detector answers, as `<subject>=<label>` for each label that counts."""
    zones: tuple[str, ...] = ()
    """The subjects of `detect` that have a `zone`, as `<subject>=<x> <y> <x> <y> ...`."""
    image_zones: tuple[str, ...] = ()
    """Likewise for those that have an `image_zone`."""
    sighting_score: Annotated[float, Option(0.01, 1.0, tunable=True)] = 0.5
    """With `detect`: a box with this score is a sure sighting. One with half of it is doubtful, and
    below a third of it the image is a miss."""
    absent_after: Annotated[float, Option(0.1, 3600.0, 's', tunable=True)] = 1.3
    """With `detect`: how long the detector must miss an object before it is `absent`."""
    select: tuple[str, ...] = ()
    """The answers of a classifier, as `<label>` or `<answer>=<label>`. The remaining labels are the
    answer `other`. Empty: each label is an answer."""
    numbers: tuple[str, ...] = ()
    """Names of the outputs of a regression, in order."""
    deviation: Annotated[tuple[float, ...], Option(1e-9, 1e12, may_be_single=True)] = ()
    """Standard deviation of a regression's error: one for all numbers, or one for each."""
    deviation_from: Literal[
        'setting', 'deviations', 'variances', 'log_deviations', 'log_variances'
    ] = 'setting'
    """`setting`: a regression needs `deviation`. The others say in which form the model itself
    gives the uncertainty of each number; logarithms are natural."""
    deviation_output: str = ''
    """Name of the output with these uncertainties. Empty: they follow the values in `output`."""
    subject_from: Literal['fixed', 'frame_id'] = 'fixed'
    """`frame_id`: the subject is `<subject>/<frame_id>`, for trackers that name each object in the
    `frame_id` of its image. `fixed`: it is always `subject`."""
    subjects_max: Annotated[int, Option(1, 10_000)] = 32
    """With `subject_from: frame_id`: how many objects may wait for the model at once, and have
    their beliefs smoothed."""
    input: Annotated[
        Literal['image', 'compressed_image', 'laser_scan', 'tensor'], Option(tier='main')
    ] = 'image'
    """Message type of the sensor: sensor_msgs Image, CompressedImage or LaserScan, or std_msgs
    Float32MultiArray."""
    topic: Annotated[str, Option(tier='main')] = ''
    """Topic of the sensor, relative to the namespace. Empty: `image`, `image/compressed`, `scan` or
    `tensor`, depending on `input`."""
    window: Annotated[float, Option(0.0, 3600.0, 's')] = 0.0
    """Run the model on this much time of `fields`; its input gives the number of samples. The
    `topic` may then have any type. In swarm.yaml it implies `input: tensor`. 0: on each message."""
    fields: Annotated[tuple[str, ...], Option(may_be_single=True)] = ()
    """With `window`: the numbers of each sample, such as `linear_acceleration.z`, in the order of
    the model."""
    reliability: Literal['auto', 'best_effort', 'reliable'] = 'auto'
    """DDS reliability of the sensor subscription. `auto`: reliable if all publishers are, which
    large images need, otherwise best effort."""
    model: Annotated[str, Option(required=True, file=True, tier='main')] = ''
    """Path of the ONNX model."""
    model_hash: str = ''
    """Hash that the model must have, in hex, as `swarm check` prints it. For a single file, this is
    its SHA-256. Empty: any."""
    model_name: str = ''
    """Name of the model in `swarm models`. Empty: the name of its file, without the suffix."""
    exchange: str = ''
    """Name under which the robots share the parameters of this model and decide on them. Empty: the
    model is never updated."""
    held_out: Annotated[str, Option(file=True)] = ''
    """Path of a .npz file with `inputs` and `labels` that were not used in training. New parameters
    are tested on it before they are used. Empty: they only have to run."""
    trial_margin: Annotated[float, Option(0.0, 1.0)] = 0.02
    """Maximum loss of accuracy on the held-out batch that is accepted from new parameters."""
    trial_timeout: Annotated[float, Option(1.0, 86_400.0, 's')] = 120.0
    """Time after which the trial of a pushed file counts as hung. An engine is built before."""
    engine_timeout: Annotated[float, Option(1.0, 86_400.0, 's')] = 3600.0
    """Time after which the building of a TensorRT engine counts as hung."""
    labels: tuple[str, ...] = ()
    """Names of the model's outputs, in order. In swarm.yaml the default is the subject's labels. A
    detector, or a classifier with `select`, may provide its own."""
    labels_file: Annotated[str, Option(file=True)] = ''
    """Path of a label file, such as labels.txt or data.yaml, instead of `labels`."""
    send_labels: Annotated[bool, Option(tunable=True)] = True
    """Include the labels in each belief, and not only their hash."""
    output: str = ''
    """Name of the output with one number for each label. Empty if the model has only one output,
    and for most detectors."""
    detector: Literal[
        'auto',
        'yolov5',
        'yolov6',
        'yolov7',
        'yolov8',
        'yolox',
        'end_to_end',
        'rtdetr',
        'detr',
        'ssd',
    ] = 'auto'
    """Layout of the outputs of a detector, as docs/detectors.md lists them. `auto`: recognised from
    the model."""
    activation: Literal['auto', 'sigmoid', 'softmax'] = 'auto'
    """Function that turns a detector's logits into scores. `auto`: from the model; one that does
    not show it is refused."""
    classes: tuple[str, ...] = ()
    """A detector publishes only these labels. Empty: all except the background."""
    score_min: Annotated[float, Option(0.0, 1.0, tunable=True)] = 0.25
    """A detector reports only detections with a higher score."""
    overlap_max: Annotated[float, Option(0.0, 1.0, tunable=True)] = 0.45
    """If two boxes with the same label overlap by more than this (intersection over union), a
    detector reports only the one with the higher score."""
    detections_max: Annotated[int, Option(1, 10_000, tunable=True)] = 100
    """Maximum number of detections published per image; the highest scores are kept."""
    output_kind: Literal['auto', 'logits', 'probabilities', 'log_probabilities', 'scores'] = 'auto'
    """Meaning of a classifier's outputs. `scores`: an independent number between 0 and 1 for each
    label, as from a Sigmoid. A single output is about the second of two labels. `auto`: from the
    model's graph and a trial run; a model that does not show it is refused."""
    temperature: Annotated[float, Option(0.01, 100.0, tunable=True)] = 1.0
    """Divisor of a classifier's logits. Set it above 1 if the model is overconfident."""
    prior: Annotated[tuple[float, ...], Option(0.0)] = ()
    """Frequency of each label in training; a classifier's output is divided by it. Empty:
    uniform."""
    log_likelihood_min: Annotated[float, Option(-1000.0, -0.1, 'nats', tunable=True)] = -30.0
    """Lower bound for the log-likelihood of a label, so that no robot can rule one out
    completely."""
    layout: Literal['nchw', 'nhwc', 'flat'] = 'nchw'
    """Order of the axes in the input of the model. `flat`: one pixel after another."""
    color: Literal['auto', 'rgb', 'bgr', 'gray'] = 'auto'
    """Order of the colour channels of the model's input. `auto`: `rgb`, or the convention of a
    detector's family."""
    input_width: Annotated[int, Option(0, 16_384, 'pixels')] = 0
    """Width of the model's input image. 0: from the model. Required with `layout: flat`."""
    input_height: Annotated[int, Option(0, 16_384, 'pixels')] = 0
    """Height of the model's input image. 0: from the model. Required with `layout: flat`."""
    input_length: Annotated[int, Option(0, 100_000_000, 'numbers')] = 0
    """Length of the model's input scan or tensor. 0: from the model."""
    resize: Literal['auto', 'nearest', 'bilinear', 'bilinear_antialias', 'bicubic_antialias'] = (
        'auto'
    )
    """How an image or scan is scaled to the model's size. `bilinear` is OpenCV's filter; those with
    antialiasing are Pillow's, for images only. `auto`: from the model's metadata, otherwise
    `bilinear`."""
    fit: Literal['auto', 'stretch', 'crop', 'letterbox', 'letterbox_corner'] = 'auto'
    """If the image and the model differ in aspect ratio: `stretch` the image, `crop` it to its
    largest centred part, or pad it with gray, centred (`letterbox`) or in the upper left corner
    (`letterbox_corner`). `auto`: from the model's metadata, otherwise `stretch` or the convention
    of a detector's family."""
    rotate: Literal['auto', '0', '90', '180', '270'] = 'auto'
    """Clockwise rotation that makes the image upright for the model, in degrees. `auto`: from the
    static transform of the image's frame, otherwise 0. Boxes and `crop` refer to the original."""
    crop: Annotated[tuple[float, ...], Option(0.0, 1.0)] = ()
    """Region of the image to use, as fractions: left, top, right, bottom. Empty: the whole
    image."""
    crop_fraction: Annotated[float, Option(0.0, 1.0)] = 0.0
    """Fraction of each side that a classifier keeps, around the centre, after `crop` and `fit`;
    timm calls it `crop_pct`. 0: from the model's metadata, otherwise 1."""
    normalisation: Annotated[
        Literal['auto', 'imagenet', 'unit', 'symmetric', 'raw'], Option(tier='main')
    ] = 'auto'
    """The pixels on which the model was trained. `imagenet`: its mean and std, and for a classifier
    its centre crop; `unit`: 0 to 1; `symmetric`: -1 to 1; `raw`: 0 to 255. `scale`, `mean` and
    `std` replace these numbers. `auto`: from the model; one that does not show it is refused."""
    scale: Annotated[float, Option(-1e9, 1e9)] = 0.0
    """Factor for each value, before `mean` and `std`. 0: 1/255 for 8-bit and 1/65535 for 16-bit
    pixels, otherwise 1."""
    mean: tuple[float, ...] = ()
    """Subtracted after scaling: one number for all channels, or one for each. Empty: 0, or from the
    model's metadata if `scale` and `std` are not set either."""
    std: Annotated[tuple[float, ...], Option(1e-9)] = ()
    """Divisor after `mean`: one number for all channels, or one for each. Empty: 1, or from the
    model's metadata if `scale` and `mean` are not set either."""
    stretch_range: bool = False
    """Stretch the values of a 16-bit or float gray image, such as a thermal one, to the range of an
    8-bit image, before `scale`, `mean` and `std`."""
    stretch_limits: tuple[float, ...] = ()
    """With `stretch_range`: the two values that become black and white. Empty: the darkest and the
    brightest of each image, without outliers."""
    nan_value: Annotated[float, Option(-1e9, 1e9)] = 0.0
    """Replaces non-finite pixels of a float image, before scaling."""
    scan_nan: Literal['range_max', 'range_min', 'zero'] = 'range_max'
    """Replaces invalid ranges: NaN, or outside `range_min` and `range_max` of the message. Infinity
    always becomes `range_max`."""
    scan_range_max: Annotated[float, Option(0.0, 100_000.0, 'm')] = 0.0
    """Longer ranges are clipped to this. 0: to `range_max` of the message."""
    image_pixels_max: Annotated[int, Option(1, 268_435_456, 'pixels')] = 16_777_216
    """Larger images are refused, compressed ones before they are decoded."""
    providers: tuple[str, ...] = ('CPUExecutionProvider',)
    """Execution providers of onnxruntime, in order of preference."""
    provider_options: tuple[str, ...] = ()
    """Options of the execution providers, each as `<provider>.<option>=<value>`, such as
    `tensorrt.trt_fp16_enable=true` or `openvino.device_type=GPU`."""
    threads_intra: Annotated[int, Option(0, 256, 'threads')] = 1
    """Threads within one operator of the model. 0: one for each core."""
    threads_inter: Annotated[int, Option(0, 256, 'threads')] = 1
    """Threads across the operators of the model."""
    spin: bool = False
    """Let idle threads of onnxruntime spin. The model gets a little faster, and all other nodes
    slower."""
    warm_up_runs: Annotated[int, Option(1, 100, 'runs')] = 3
    """Test runs at start, so that the first frame is not slow. There are at least 2."""
    rate_max: Annotated[float, Option(0.0, 10_000.0, 'Hz', tunable=True, tier='main')] = 30.0
    """Maximum inference rate. If frames arrive faster, the newest is used. 0: no limit."""
    rate_min: Annotated[float, Option(0.01, 10_000.0, 'Hz', tunable=True)] = 2.0
    """Inference rate while the image does not change. In swarm.yaml, the default is higher for a
    subject whose evidence lasts less than 3 s."""
    cpu_share: Annotated[float, Option(0.01, 1.0, tunable=True)] = 0.2
    """Part of the computer's CPU time that the models of a robot may use together. 1: no limit."""
    blind_camera: Literal['report', 'drop', 'ignore'] = 'drop'
    """For images that are dark, covered, saturated, garbled or frozen. `drop`: there is a finding,
    and they give no beliefs or detections. `report`: they give them, but search no floor and give
    no belief `absent` on a subject with `detect`. `ignore`: no check, also of a shared topic, as
    for a feed of one still image."""
    thumbnails: bool = True
    """Keep small copies of the images that change a belief in the robot's memory, so that the
    dashboard and `swarm decide --why` can show them."""
    input_timeout: Annotated[float, Option(0.0, 86_400.0, 's', tunable=True)] = 5.0
    """Time without a frame, or spent on one frame, after which diagnostics warn. 0: never."""


class PlaceSettings(SettingsGroup):
    """How detected objects are located."""

    places: Literal['none', 'depth', 'scan', 'cloud', 'ground', 'size'] = 'none'
    """How detected objects are located for `detections_3d`. `depth`: by a depth image; `scan`: by a
    laser scan; `cloud`: by a point cloud; `ground`: the objects stand on the ground; `size`: their
    heights are known."""
    places_topic: str = ''
    """Topic of the depth image (raw or `compressedDepth`), scan or point cloud. Empty:
    `depth/image_raw` next to the image topic, `scan` or `points`."""
    places_camera_info: str = ''
    """Calibration topic of the camera. Empty: `camera_info` next to the image topic."""
    places_frame: str = ''
    """Frame of the robot with z up. Empty: `base_footprint`, or else `base_link`."""
    places_ground: Annotated[float, Option(-100.0, 100.0, 'm')] = 0.0
    """Height of the ground in that frame; negative if the frame is above the floor."""
    places_heights: tuple[str, ...] = ()
    """Heights of the objects, for `places: size` and for zones: `<label>=<m>`, as in
    `person=1.7`."""
    places_round: tuple[str, ...] = ()
    """Labels of round objects, which touch the ground below their centre, for `places: ground`."""
    places_depth_deviation: Annotated[float, Option(0.0, 1.0, 'm')] = 0.0025
    """Standard deviation of the depth at 1 m. It grows with the square of the distance."""
    places_camera_deviation: Annotated[float, Option(0.0, 0.5, 'rad')] = 0.01
    """Standard deviation of the camera's viewing direction."""
    places_wait: Annotated[float, Option(0.0, 10.0, 's')] = 0.5
    """How long detections wait for the depth image, scan, cloud or transform that belongs to their
    image."""


class DetectionsSettings(SettingsGroup):
    """The topic of the user's own detector node."""

    topic: Annotated[str, Option(required=True)] = ''
    """Topic with a vision_msgs/Detection2DArray for each image, relative to the namespace."""
    labels: tuple[str, ...] = ()
    """The detector's labels, from class 0 on. Empty: `detect` is compared with each `class_id`."""
    rate_max: Annotated[float, Option(0.0, 10_000.0, 'Hz')] = 30.0
    """Maximum rate of beliefs; only the newest message is used. 0: no limit."""


PLACE_PARAMETERS = PlaceSettings.parameters()
INFERENCE_PARAMETERS = InferenceSettings.parameters() + PLACE_PARAMETERS
_ALSO_FOR_DETECTIONS = (
    'autostart',
    'robot',
    'subject',
    'detect',
    'sighting_score',
    'absent_after',
    'reliability',
)
DETECTIONS_PARAMETERS = DetectionsSettings.parameters() + tuple(
    replace(each, tier='normal')
    for each in INFERENCE_PARAMETERS
    if each.name in _ALSO_FOR_DETECTIONS
)

"""The parameters of inference_node."""

from __future__ import annotations

from typing import Annotated, Literal

from swarm_consensus.core.settings.parameter import Option, SettingsGroup


class InferenceSettings(SettingsGroup):
    """The model, its input and its output."""

    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    robot: str = ''
    """Name of this robot in its beliefs. Empty: the last part of the namespace."""
    task: Literal['classification', 'detection'] = 'classification'
    """What the model does. `classification`: it gives evidence on `subject`. `detection`: it finds
    objects in pictures, and the detections are published on `detections`."""
    subject: str = ''
    """The subject on which a classifier gives evidence. A detector has none."""
    subject_from: Literal['fixed', 'frame_id'] = 'fixed'
    """`frame_id`: the subject is `<subject>/<frame_id>`, for trackers that name each object in the
    frame of its picture. `fixed`: it is always `subject`."""
    subjects_max: Annotated[int, Option(1, 10_000)] = 32
    """With `subject_from: frame_id`: how many objects may wait for the model at once."""
    input: Literal['image', 'compressed_image', 'laser_scan', 'tensor'] = 'image'
    """Message type of the sensor: sensor_msgs Image, CompressedImage or LaserScan, or std_msgs
    Float32MultiArray."""
    topic: str = ''
    """Topic of the sensor, relative to the namespace. Empty: `image`, `image/compressed`, `scan` or
    `tensor`, depending on `input`."""
    reliability: Literal['auto', 'best_effort', 'reliable'] = 'auto'
    """DDS reliability of the subscription to the sensor. `auto`: reliable if all publishers are,
    which large pictures need, otherwise best effort."""
    model: Annotated[str, Option(required=True, file=True)] = ''
    """Path of the ONNX model."""
    model_hash: str = ''
    """SHA-256 that the model file must have, in hex. Empty: any."""
    exchange: str = ''
    """Name under which the robots share the parameters of this model and decide on them. Empty: the
    model stays as its file is."""
    held_out: Annotated[str, Option(file=True)] = ''
    """Path of a .npz file with `inputs` and `labels` that no training saw. New parameters are tried
    on it before they are used. Empty: they only have to run."""
    trial_margin: Annotated[float, Option(0.0, 1.0)] = 0.02
    """How much lower the accuracy of new parameters on the held-out batch may be than that of the
    present ones."""
    labels: tuple[str, ...] = ()
    """What the outputs of the model stand for, in order. In swarm.yaml the default is the labels of
    the subject. A detector may name them itself."""
    labels_file: Annotated[str, Option(file=True)] = ''
    """Path of a text file with one label per line, or of a JSON file, instead of `labels`."""
    send_labels: Annotated[bool, Option(tunable=True)] = True
    """Put the labels into each belief. Otherwise only their hash."""
    output: str = ''
    """Name of the output with one number for each label. Empty if the model has only one output,
    and for most detectors."""
    detector: Literal[
        'auto', 'yolov5', 'yolov8', 'yolox', 'end_to_end', 'rtdetr', 'detr', 'ssd'
    ] = 'auto'
    """Layout of the outputs of a detector, as docs/detectors.md lists them. `auto`: recognised from
    the model."""
    activation: Literal['auto', 'sigmoid', 'softmax'] = 'auto'
    """What turns the logits of the layout `detr` into scores. `auto`: as the model records,
    otherwise guessed, with a warning."""
    classes: tuple[str, ...] = ()
    """A detector publishes only these labels. Empty: all except the background."""
    score_min: Annotated[float, Option(0.0, 1.0, tunable=True)] = 0.25
    """A detector reports only what has a higher score."""
    overlap_max: Annotated[float, Option(0.0, 1.0, tunable=True)] = 0.45
    """Of two boxes with the same label that overlap by more (intersection over union), a detector
    reports the one with the higher score."""
    detections_max: Annotated[int, Option(1, 10_000, tunable=True)] = 100
    """How many detections in a picture are published at most, those with the highest scores."""
    output_kind: Literal['auto', 'logits', 'probabilities', 'log_probabilities', 'scores'] = 'auto'
    """What the outputs of a classifier are. `scores`: a number between 0 and 1 for each label by
    itself, as from a Sigmoid. `auto`: as the model records, otherwise `logits`."""
    temperature: Annotated[float, Option(0.01, 100.0, tunable=True)] = 1.0
    """Logits are divided by it. Set it above 1 if the model is more sure than it is right."""
    prior: Annotated[tuple[float, ...], Option(0.0)] = ()
    """How often each label was seen in training; it is divided out of the answer. Empty: all
    equally often."""
    log_likelihood_min: Annotated[float, Option(-1000.0, -0.1, 'nats', tunable=True)] = -30.0
    """Lower bound for the log-likelihood of a label, so that no robot can rule one out
    completely."""
    layout: Literal['nchw', 'nhwc', 'flat'] = 'nchw'
    """Order of the axes in the input of the model. `flat`: one pixel after another."""
    color: Literal['auto', 'rgb', 'bgr', 'gray'] = 'auto'
    """Colour channels that the model takes, in order. `auto`: `rgb`, and for a detector as its kind
    is trained."""
    input_width: Annotated[int, Option(0, 16_384, 'pixels')] = 0
    """Width of the picture that the model takes. 0: as the model says. Required with `layout:
    flat`."""
    input_height: Annotated[int, Option(0, 16_384, 'pixels')] = 0
    """Height of the picture that the model takes. 0: as the model says. Required with `layout:
    flat`."""
    input_length: Annotated[int, Option(0, 100_000_000, 'numbers')] = 0
    """How many numbers of a scan or tensor the model takes. 0: as the model says."""
    resize: Literal['auto', 'nearest', 'bilinear', 'bilinear_antialias', 'bicubic_antialias'] = (
        'auto'
    )
    """How an image or scan is scaled to the size of the model. `bilinear` is the filter of OpenCV,
    and those with antialiasing are the filters of Pillow, for images only. `auto`: as the model
    records, otherwise `bilinear`."""
    fit: Literal['auto', 'stretch', 'crop', 'letterbox', 'letterbox_corner'] = 'auto'
    """If picture and model have different proportions: `stretch` the picture, `crop` it to its
    largest centred part, or put all of it on gray, in the middle (`letterbox`) or in the upper left
    corner (`letterbox_corner`). `auto`: as the model records, otherwise `stretch`, and for a
    detector as its kind is trained."""
    crop: Annotated[tuple[float, ...], Option(0.0, 1.0)] = ()
    """Use only this part of the picture, as fractions: left, top, right, bottom. Empty: all of
    it."""
    scale: Annotated[float, Option(-1e9, 1e9)] = 0.0
    """Factor for each value, before `mean` and `std`. 0: 1/255 for 8-bit and 1/65535 for 16-bit
    pixels, otherwise 1."""
    mean: tuple[float, ...] = ()
    """Subtracted after scaling: one number for all channels, or one for each. Empty: 0, or as the
    model records if `scale` and `std` are not set either."""
    std: Annotated[tuple[float, ...], Option(1e-9)] = ()
    """Divisor after `mean`: one number for all channels, or one for each. Empty: 1, or as the model
    records if `scale` and `mean` are not set either."""
    nan_value: Annotated[float, Option(-1e9, 1e9)] = 0.0
    """Replaces pixels of a float picture that are not finite, before scaling."""
    scan_nan: Literal['range_max', 'range_min', 'zero'] = 'range_max'
    """Replaces ranges that are no measurement: NaN, or outside `range_min` and `range_max` of the
    message. Infinity always becomes `range_max`."""
    scan_range_max: Annotated[float, Option(0.0, 100_000.0, 'm')] = 0.0
    """Longer ranges are cut to this. 0: to `range_max` of the message."""
    image_pixels_max: Annotated[int, Option(1, 268_435_456, 'pixels')] = 16_777_216
    """Larger pictures are refused; compressed ones before they are unpacked."""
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
    """Test runs on zeros at start, so that the first frame is not slow."""
    rate_max: Annotated[float, Option(0.0, 10_000.0, 'Hz', tunable=True)] = 30.0
    """How often the model runs at most. Of faster frames it takes the newest. 0: no limit."""
    input_timeout: Annotated[float, Option(0.0, 86_400.0, 's', tunable=True)] = 5.0
    """Diagnostics warn if no frame came for so long. 0: never."""


class PlaceSettings(SettingsGroup):
    """How detected objects are located."""

    places: Literal['none', 'depth', 'scan', 'cloud', 'ground', 'size'] = 'none'
    """How to find the places of detected objects, which are published on `detections_3d`. `depth`:
    by a depth image; `scan`: by a laser scan; `cloud`: by a point cloud; `ground`: the objects
    stand on the ground; `size`: their heights are known."""
    places_topic: str = ''
    """Topic of the depth image (raw or `compressedDepth`), scan or point cloud. Empty:
    `depth/image_raw` beside the picture, `scan` or `points`."""
    places_camera_info: str = ''
    """Topic with the calibration of the camera. Empty: `camera_info` beside the picture."""
    places_frame: str = ''
    """Frame of the robot with z up. Empty: `base_footprint`, or else `base_link`."""
    places_ground: Annotated[float, Option(-100.0, 100.0, 'm')] = 0.0
    """Height of the ground in that frame; negative if the frame is above the floor."""
    places_heights: tuple[str, ...] = ()
    """Heights of the objects, for `places: size`: `<label>=<m>`, as in `person=1.7`."""
    places_round: tuple[str, ...] = ()
    """Labels of round objects, which touch the ground under their middle, for `places: ground`."""
    places_depth_deviation: Annotated[float, Option(0.0, 1.0, 'm')] = 0.0025
    """Standard deviation of the depth at 1 m. It grows with the square of the distance."""
    places_camera_deviation: Annotated[float, Option(0.0, 0.5, 'rad')] = 0.01
    """Standard deviation of the direction in which the camera looks."""
    places_wait: Annotated[float, Option(0.0, 10.0, 's')] = 0.5
    """How long detections wait for the depth image, scan, cloud or transform that belongs to their
    image."""


PLACE_PARAMETERS = PlaceSettings.parameters()
INFERENCE_PARAMETERS = InferenceSettings.parameters() + PLACE_PARAMETERS

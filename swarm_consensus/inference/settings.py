"""The parameters of inference_node, each declared once."""

from __future__ import annotations

from swarm_consensus.core.settings.parameter import Parameter
from swarm_consensus.features.objects.place_settings import PLACE_PARAMETERS

INFERENCE_PARAMETERS: tuple[Parameter, ...] = (
    Parameter('autostart', True, 'Configure and activate at start, without a lifecycle manager.'),
    Parameter(
        'robot', '', 'Name of this robot in its beliefs. Empty: the last part of the namespace.'
    ),
    Parameter(
        'task',
        'classification',
        'What the model does. `classification`: it gives evidence on `subject`. `detection`: it '
        'finds objects in pictures, and the detections are published on `detections`.',
        choices=('classification', 'detection'),
    ),
    Parameter(
        'subject', '', 'The subject on which a classifier gives evidence. A detector has none.'
    ),
    Parameter(
        'subject_from',
        'fixed',
        '`frame_id`: the subject is `<subject>/<frame_id>`, for trackers that name each object in '
        'the frame of its picture. `fixed`: it is always `subject`.',
        choices=('fixed', 'frame_id'),
    ),
    Parameter(
        'subjects_max',
        32,
        'With `subject_from: frame_id`: how many objects may wait for the model at once.',
        minimum=1,
        maximum=10_000,
    ),
    Parameter(
        'input',
        'image',
        'Message type of the sensor: sensor_msgs Image, CompressedImage or LaserScan, or std_msgs '
        'Float32MultiArray.',
        choices=('image', 'compressed_image', 'laser_scan', 'tensor'),
    ),
    Parameter(
        'topic',
        '',
        'Topic of the sensor, relative to the namespace. Empty: `image`, `image/compressed`, '
        '`scan` or `tensor`, depending on `input`.',
    ),
    Parameter(
        'reliability',
        'auto',
        'DDS reliability of the subscription to the sensor. `auto`: reliable if all publishers '
        'are, which large pictures need, otherwise best effort.',
        choices=('auto', 'best_effort', 'reliable'),
    ),
    Parameter('model', '', 'Path of the ONNX model.', required=True, file=True),
    Parameter('model_hash', '', 'SHA-256 that the model file must have, in hex. Empty: any.'),
    Parameter(
        'exchange',
        '',
        'Name under which the robots share the parameters of this model and decide on them. '
        'Empty: the model stays as its file is.',
    ),
    Parameter(
        'held_out',
        '',
        'Path of a .npz file with `inputs` and `labels` that no training saw. New parameters are '
        'tried on it before they are used. Empty: they only have to run.',
        file=True,
    ),
    Parameter(
        'trial_margin',
        0.02,
        'How much lower the accuracy of new parameters on the held-out batch may be than that of '
        'the present ones.',
        minimum=0.0,
        maximum=1.0,
    ),
    Parameter(
        'labels',
        [],
        'What the outputs of the model stand for, in order. In swarm.yaml the default is the '
        'labels of the subject. A detector may name them itself.',
        element=str,
    ),
    Parameter(
        'labels_file',
        '',
        'Path of a text file with one label per line, or of a JSON file, instead of `labels`.',
        file=True,
    ),
    Parameter(
        'send_labels',
        True,
        'Put the labels into each belief. Otherwise only their hash.',
        tunable=True,
    ),
    Parameter(
        'output',
        '',
        'Name of the output with one number for each label. Empty if the model has only one '
        'output, and for most detectors.',
    ),
    Parameter(
        'detector',
        'auto',
        'Layout of the outputs of a detector, as docs/detectors.md lists them. `auto`: recognised '
        'from the model.',
        choices=('auto', 'yolov5', 'yolov8', 'yolox', 'end_to_end', 'rtdetr', 'detr', 'ssd'),
    ),
    Parameter(
        'activation',
        'auto',
        'What turns the logits of the layout `detr` into scores. `auto`: as the model records, '
        'otherwise guessed, with a warning.',
        choices=('auto', 'sigmoid', 'softmax'),
    ),
    Parameter(
        'classes',
        [],
        'A detector publishes only these labels. Empty: all except the background.',
        element=str,
    ),
    Parameter(
        'score_min',
        0.25,
        'A detector reports only what has a higher score.',
        minimum=0.0,
        maximum=1.0,
        tunable=True,
    ),
    Parameter(
        'overlap_max',
        0.45,
        'Of two boxes with the same label that overlap by more (intersection over union), a '
        'detector reports the one with the higher score.',
        minimum=0.0,
        maximum=1.0,
        tunable=True,
    ),
    Parameter(
        'detections_max',
        100,
        'How many detections in a picture are published at most, those with the highest scores.',
        minimum=1,
        maximum=10_000,
        tunable=True,
    ),
    Parameter(
        'output_kind',
        'auto',
        'What the outputs of a classifier are. `scores`: a number between 0 and 1 for each label '
        'by itself, as from a Sigmoid. `auto`: as the model records, otherwise `logits`.',
        choices=('auto', 'logits', 'probabilities', 'log_probabilities', 'scores'),
    ),
    Parameter(
        'temperature',
        1.0,
        'Logits are divided by it. Set it above 1 if the model is more sure than it is right.',
        minimum=0.01,
        maximum=100.0,
        tunable=True,
    ),
    Parameter(
        'prior',
        [],
        'How often each label was seen in training; it is divided out of the answer. Empty: all '
        'equally often.',
        element=float,
        minimum=0.0,
    ),
    Parameter(
        'log_likelihood_min',
        -30.0,
        'Lower bound for the log-likelihood of a label, so that no robot can rule one out '
        'completely.',
        'nats',
        minimum=-1000.0,
        maximum=-0.1,
        tunable=True,
    ),
    Parameter(
        'layout',
        'nchw',
        'Order of the axes in the input of the model. `flat`: one pixel after another.',
        choices=('nchw', 'nhwc', 'flat'),
    ),
    Parameter(
        'color',
        'auto',
        'Colour channels that the model takes, in order. `auto`: `rgb`, and for a detector as its '
        'kind is trained.',
        choices=('auto', 'rgb', 'bgr', 'gray'),
    ),
    Parameter(
        'input_width',
        0,
        'Width of the picture that the model takes. 0: as the model says. Required with `layout: '
        'flat`.',
        'pixels',
        minimum=0,
        maximum=16_384,
    ),
    Parameter(
        'input_height',
        0,
        'Height of the picture that the model takes. 0: as the model says. Required with `layout: '
        'flat`.',
        'pixels',
        minimum=0,
        maximum=16_384,
    ),
    Parameter(
        'input_length',
        0,
        'How many numbers of a scan or tensor the model takes. 0: as the model says.',
        'numbers',
        minimum=0,
        maximum=100_000_000,
    ),
    Parameter(
        'resize',
        'auto',
        'How an image or scan is scaled to the size of the model. `bilinear` is the filter of '
        'OpenCV, and those with antialiasing are the filters of Pillow, for images only. `auto`: '
        'as the model records, otherwise `bilinear`.',
        choices=('auto', 'nearest', 'bilinear', 'bilinear_antialias', 'bicubic_antialias'),
    ),
    Parameter(
        'fit',
        'auto',
        'If picture and model have different proportions: `stretch` the picture, `crop` it to its '
        'largest centred part, or put all of it on gray, in the middle (`letterbox`) or in the '
        'upper left corner (`letterbox_corner`). `auto`: as the model records, otherwise '
        '`stretch`, and for a detector as its kind is trained.',
        choices=('auto', 'stretch', 'crop', 'letterbox', 'letterbox_corner'),
    ),
    Parameter(
        'crop',
        [],
        'Use only this part of the picture, as fractions: left, top, right, bottom. Empty: all of '
        'it.',
        element=float,
        minimum=0.0,
        maximum=1.0,
    ),
    Parameter(
        'scale',
        0.0,
        'Factor for each value, before `mean` and `std`. 0: 1/255 for 8-bit and 1/65535 for '
        '16-bit pixels, otherwise 1.',
        minimum=-1e9,
        maximum=1e9,
    ),
    Parameter(
        'mean',
        [],
        'Subtracted after scaling: one number for all channels, or one for each. Empty: 0, or as '
        'the model records if `scale` and `std` are not set either.',
        element=float,
    ),
    Parameter(
        'std',
        [],
        'Divisor after `mean`: one number for all channels, or one for each. Empty: 1, or as the '
        'model records if `scale` and `mean` are not set either.',
        element=float,
        minimum=1e-9,
    ),
    Parameter(
        'nan_value',
        0.0,
        'Replaces pixels of a float picture that are not finite, before scaling.',
        minimum=-1e9,
        maximum=1e9,
    ),
    Parameter(
        'scan_nan',
        'range_max',
        'Replaces ranges that are no measurement: NaN, or outside `range_min` and `range_max` of '
        'the message. Infinity always becomes `range_max`.',
        choices=('range_max', 'range_min', 'zero'),
    ),
    Parameter(
        'scan_range_max',
        0.0,
        'Longer ranges are cut to this. 0: to `range_max` of the message.',
        'm',
        minimum=0.0,
        maximum=100_000.0,
    ),
    Parameter(
        'image_pixels_max',
        16_777_216,
        'Larger pictures are refused; compressed ones before they are unpacked.',
        'pixels',
        minimum=1,
        maximum=268_435_456,
    ),
    Parameter(
        'providers',
        ['CPUExecutionProvider'],
        'Execution providers of onnxruntime, in order of preference.',
    ),
    Parameter(
        'provider_options',
        [],
        'Options of the execution providers, each as `<provider>.<option>=<value>`, such as '
        '`tensorrt.trt_fp16_enable=true` or `openvino.device_type=GPU`.',
        element=str,
    ),
    Parameter(
        'threads_intra',
        1,
        'Threads within one operator of the model. 0: one for each core.',
        'threads',
        minimum=0,
        maximum=256,
    ),
    Parameter(
        'threads_inter',
        1,
        'Threads across the operators of the model.',
        'threads',
        minimum=0,
        maximum=256,
    ),
    Parameter(
        'spin',
        False,
        'Let idle threads of onnxruntime spin. The model gets a little faster, and all other '
        'nodes slower.',
    ),
    Parameter(
        'warm_up_runs',
        3,
        'Test runs on zeros at start, so that the first frame is not slow.',
        'runs',
        minimum=1,
        maximum=100,
    ),
    Parameter(
        'rate_max',
        30.0,
        'How often the model runs at most. Of faster frames it takes the newest. 0: no limit.',
        'Hz',
        minimum=0.0,
        maximum=10_000.0,
        tunable=True,
    ),
    Parameter(
        'input_timeout',
        5.0,
        'Diagnostics warn if no frame came for so long. 0: never.',
        's',
        minimum=0.0,
        maximum=86_400.0,
        tunable=True,
    ),
    *PLACE_PARAMETERS,
)

"""The hash of a model covers its graph and all of its weight files."""

import hashlib
from random import Random

import numpy as np
import onnx
from onnx import TensorProto, helper, numpy_helper
import pytest
from swarm_testing.onnx_models import linear_model

from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.model_files import NotOnnxError, hash_model, read_graph_file
from swarm_consensus.inference.spec import spec_from


def sha256(content):
    return hashlib.sha256(content).hexdigest()


def exported(directory, weight=1.0):
    """Write a model as torch does by default, with its weights in a second file."""
    directory.mkdir()
    path = linear_model(directory / 'model.onnx', [1, 64], np.full((64, 2), weight, np.float32))
    model = onnx.load(path)
    # The shape of the Reshape is smaller, and must stay in the graph.
    onnx.save(
        model, path, save_as_external_data=True, location='model.onnx.data', size_threshold=99
    )
    return path


def load(path, model_hash):
    values = {'input': 'tensor', 'model': str(path), 'labels': ['a', 'b'], 'model_hash': model_hash}
    return LoadedModel(spec_from(values))


def external(location):
    tensor = numpy_helper.from_array(np.zeros(1, np.float32), location)
    onnx.external_data_helper.set_external_data(tensor, location)
    tensor.ClearField('raw_data')
    return tensor


def saved(path, nodes=(), initializers=(), **fields):
    graph = helper.make_graph(nodes, 'graph', [], [], initializers)
    path.write_bytes(helper.make_model(graph, **fields).SerializeToString())
    return path


def test_hash_of_a_single_file_is_its_sha256(tmp_path):
    path = linear_model(tmp_path / 'model.onnx', [1, 4], np.ones((4, 2), np.float32))
    assert hash_model(path) == sha256(path.read_bytes())


def test_retrained_weights_are_refused_although_the_graph_is_the_same(tmp_path):
    approved = exported(tmp_path / 'approved')
    retrained = exported(tmp_path / 'retrained', weight=2.0)
    assert approved.read_bytes() == retrained.read_bytes()
    lines = [f'{sha256(file.read_bytes())}\n' for file in sorted(approved.parent.iterdir())]
    documented = sha256(''.join(lines).encode())
    assert load(approved, documented).info.sha256 == documented
    with pytest.raises(ModelError, match='it is another model'):
        load(retrained, documented)


def test_hash_of_only_the_graph_is_refused_with_the_complete_one(tmp_path):
    path = exported(tmp_path / 'model')
    with pytest.raises(ModelError, match=f'only the graph .* model_hash to {hash_model(path)}'):
        load(path, sha256(path.read_bytes()))


def test_missing_weight_file_is_named(tmp_path):
    path = exported(tmp_path / 'model')
    (path.parent / 'model.onnx.data').unlink()
    with pytest.raises(ModelError, match='has its weights in model.onnx.data, which is missing'):
        load(path, '')


def test_weight_files_are_found_in_constants_subgraphs_and_functions(tmp_path):
    def constant(location):
        return helper.make_node('Constant', [], [location], value=external(location))

    branch = helper.make_graph([], 'branch', [], [], [external('branch.bin')])
    sparse = helper.make_sparse_tensor(external('sparse.bin'), external('./top.bin'), [1])
    nodes = [
        constant('weights/constant.bin'),
        helper.make_node('If', ['condition'], [], then_branch=branch),
        helper.make_node('Constant', [], ['sparse'], sparse_value=sparse),
    ]
    function = helper.make_function('own', 'f', [], [], [constant('function.bin')], [])
    path = saved(tmp_path / 'm.onnx', nodes, [external('top.bin')], functions=[function])
    names = ('branch.bin', 'function.bin', 'sparse.bin', 'top.bin', 'weights/constant.bin')
    assert read_graph_file(path).weight_files == names


def test_metadata_is_read(tmp_path):
    model = helper.make_model(helper.make_graph([], 'graph', [], []))
    helper.set_model_props(model, {'names': "{0: 'tür'}", 'empty': ''})
    onnx.save(model, tmp_path / 'm.onnx')
    assert read_graph_file(tmp_path / 'm.onnx').properties == {'names': "{0: 'tür'}", 'empty': ''}


@pytest.mark.parametrize('location', ['/weights.bin', '../weights.bin', 'a/../../weights.bin'])
def test_weight_file_outside_the_directory_is_refused(tmp_path, location):
    with pytest.raises(ModelError, match='outside its directory'):
        hash_model(saved(tmp_path / 'm.onnx', initializers=[external(location)]))


def test_damaged_files_are_scanned_or_refused(tmp_path):
    tensor = helper.make_tensor('embedded', TensorProto.FLOAT, [2], [1, 2])
    path = saved(tmp_path / 'm.onnx', initializers=[external('top.bin'), tensor])
    content = path.read_bytes()
    random = Random(1)
    refused = 0
    for _ in range(300):
        damaged = bytearray(content[: random.randint(1, len(content))])
        damaged[random.randrange(len(damaged))] = random.randrange(256)
        path.write_bytes(damaged)
        try:
            read_graph_file(path)
        except NotOnnxError:
            refused += 1
    assert refused > 200

import subprocess
import sys
from pathlib import Path

import norikv


def test_generated_grpc_stubs_can_be_imported_beside_the_client(tmp_path: Path) -> None:
    stubs = tmp_path / "norikv" / "v1"
    stubs.mkdir(parents=True)
    (stubs / "kv_pb2.py").touch()
    installed = str(Path(norikv.__file__).parent.parent)
    imports = "from norikv import Client; from norikv.v1 import kv_pb2"
    program = f"import sys; sys.path.append({installed!r}); {imports}"
    done = subprocess.run([sys.executable, "-c", program], cwd=tmp_path, check=False)
    assert done.returncode == 0

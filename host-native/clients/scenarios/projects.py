"""Projects outside the checkout, which install the clients from their built packages."""

import os
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

CLIENTS = Path(__file__).resolve().parent.parent
ROOT = CLIENTS.parent.parent
README = Path(f"{ROOT}/README.md")
PYTHON_PAGE = Path(f"{ROOT}/docs/develop/python.md")
TYPESCRIPT_PAGE = Path(f"{ROOT}/docs/develop/typescript.md")


@dataclass
class Project:
    folder: Path
    #: The command that runs each program, by its source: a page of the manual or a saved program.
    programs: dict[Path, list[str]]
    #: By name, the commands that start its drivers.
    drivers: dict[str, list[str]]

    def run(self, *command: str, variables: dict[str, str] | None = None) -> None:
        environment = os.environ | (variables or {})
        subprocess.run(command, cwd=self.folder, env=environment, check=True, timeout=600)


def python(folder: Path, wheel: Path) -> Project:
    folder.mkdir()
    interpreter = str(folder / "venv/bin/python")
    driver = [interpreter, "driver.py"]
    drivers = {"python": driver, "asyncio": [*driver, "--asyncio"]}
    pages = {page: [interpreter, "-c", program(page, "python")] for page in (README, PYTHON_PAGE)}
    released = {path: [interpreter, str(path)] for path in released_programs("python")}
    project = Project(folder, pages | released, drivers)
    # Installing pip into each environment would take longer than the scenarios.
    project.run(sys.executable, "-m", "venv", "--without-pip", "venv")
    project.run(sys.executable, "-m", "pip", "--python", interpreter, "install", "-q", str(wheel))
    shutil.copy(CLIENTS / "python/tests/driver.py", folder)
    return project


def typescript(folder: Path, tarball: Path) -> Project:
    folder.mkdir()
    drivers = {"typescript": ["node", "driver.js"]}
    project = Project(folder, {TYPESCRIPT_PAGE: ["node", "page.js"]}, drivers)
    (folder / "package.json").write_text('{"private":true,"type":"module"}')
    project.run("npm", "install", "--silent", "--prefer-offline", "--no-audit", str(tarball))
    shutil.copy(CLIENTS / "typescript/tests/driver.ts", folder)
    (folder / "page.ts").write_text(program(TYPESCRIPT_PAGE, "ts"))
    sources = ["page.ts", "driver.ts"]
    for path in released_programs("typescript"):
        shutil.copy(path, folder)
        sources.append(path.name)
        project.programs[path] = ["node", f"{path.stem}.js"]
    # The compiler writes JavaScript, so that Node itself resolves the package.
    tools = CLIENTS / "typescript/node_modules"
    language = ["--strict", "--skipLibCheck", "--target", "es2022", "--module", "nodenext"]
    types = ["--lib", "esnext,dom", "--types", "node", "--typeRoots", str(tools / "@types")]
    project.run(str(tools / ".bin/tsc"), *language, *types, *sources)
    return project


def released_programs(client: str) -> list[Path]:
    """The programs that were saved for the releases of `client`."""
    directory = CLIENTS / client / "tests/released"
    paths = sorted(directory.glob("program*"))
    if not paths:
        raise RuntimeError(f"{directory} has no program")
    return paths


def program(page: Path, language: str) -> str:
    """All blocks of `language` in `page`, in order."""
    blocks = re.findall(rf"^```{language}\n(.*?)^```$", page.read_text(), re.MULTILINE | re.DOTALL)
    if not blocks:
        raise RuntimeError(f"{page} has no {language}")
    return "\n".join(blocks)

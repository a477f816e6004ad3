"""Resizes the pictures in a directory as a batch, then builds a page from the results.

    python3 gallery.py photos 200

If the directory does not exist, the program generates that many pictures, one of them broken. It
reports the failed job, and the batch waits for a retry. Repair the picture in another terminal:

    cp photos/001.bmp photos/100.bmp
    kathikon retry ID
"""
import struct
import sys
from html import escape
from pathlib import Path
from urllib.parse import quote

from kathikon import Client, Discard, Worker, current, task

HEAD = struct.Struct("<2sI4xIIiiHH24x")  # The header of a BMP file.


@task("picture.resize", queue="gallery")
def resize(path: str) -> str:
    """Writes a thumbnail and returns its relative path."""
    picture = Path(path)
    small = picture.parent / "small" / picture.name
    small.parent.mkdir(exist_ok=True)
    small.write_bytes(quarter(picture))
    return f"small/{picture.name}"


@task("gallery.page", queue="gallery")
def page(directory: str) -> str:
    """The callback job: builds the page from the results of the batch's members."""
    pictures = [f'<img src="{escape(quote(one.result))}">\n' for one in current().before()]
    index = Path(directory, "index.html")
    index.write_text(f"<!doctype html>\n<title>{len(pictures)} pictures</title>\n{''.join(pictures)}")
    return str(index)


def make(directory: Path) -> None:
    client, reported = Client(), set()
    with Worker(client, ["gallery"]):  # In production, workers are separate processes.
        with client.batch(page.job(str(directory)), when="succeeded", if_failed="wait") as batch:
            batch.enqueue_many(resize.job(str(path)) for path in sorted(directory.glob("*.bmp")))
        while True:
            try:
                print("the page is", client.result(batch.wait(timeout=1)["job_id"]))
                return
            except TimeoutError:
                for one in batch.results():
                    if one.state == "discarded" and one.id not in reported:
                        reported.add(one.id)
                        print(f"{one.error}. Replace it, then run: kathikon retry {one.id}", flush=True)


def quarter(picture: Path) -> bytes:
    """Returns a picture with every fourth pixel of every fourth row."""
    data = picture.read_bytes()
    if data[:2] != b"BM":
        raise Discard(f"{picture} is not a picture")
    _, _, begin, _, width, height, _, _ = HEAD.unpack_from(data)
    rows = [data[begin + 3 * width * y:][:3 * width] for y in range(0, height, 4)]
    return bmp(width // 4, b"".join(row[x:x + 3] for row in rows for x in range(0, 3 * width, 12)))


def bmp(width: int, pixels: bytes) -> bytes:
    return HEAD.pack(b"BM", HEAD.size + len(pixels), HEAD.size, 40, width, len(pixels) // (3 * width), 1, 24) + pixels


def draw(directory: Path, count: int) -> None:
    directory.mkdir()
    for number in range(1, count + 1):
        pixels = b"".join(bytes((255 * number // count, 4 * x, 4 * y)) for y in range(64) for x in range(64))
        (directory / f"{number:03}.bmp").write_bytes(bmp(64, pixels) if number != count // 2 else b"half a pict")


if __name__ == "__main__":
    if len(sys.argv) != 3 or not sys.argv[2].isdigit():
        sys.exit("usage: gallery.py DIRECTORY COUNT")
    target = Path(sys.argv[1]).absolute()
    if not target.exists():
        draw(target, int(sys.argv[2]))
    make(target)

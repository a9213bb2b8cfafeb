"""Libraries that need lxml or Pillow."""

import hashlib
import io
from pathlib import Path

import docx
import pypdf
from docx.shared import Cm
from fpdf import FPDF
from lxml import etree, html, objectify
from PIL import Image, ImageDraw, ImageFilter, ImageFont
from reportlab.lib.styles import getSampleStyleSheet
from reportlab.platypus import Image as Picture
from reportlab.platypus import Paragraph, SimpleDocTemplate, Table


def handle(payload, ctx):
    return globals()[payload["check"]](Path(payload["dir"]))


def sample(mode: str = "RGB") -> Image.Image:
    gradient = Image.linear_gradient("L")
    image = Image.merge("RGB", [gradient, gradient.rotate(90), Image.radial_gradient("L")]).resize((120, 80))
    return image.convert(mode)


def encoded(image: Image.Image, format: str, **options) -> io.BytesIO:
    file = io.BytesIO()
    image.save(file, format, **options)
    file.seek(0)
    return file


def digest(image: Image.Image) -> list:
    return [image.mode, image.size, hashlib.sha256(image.tobytes()).hexdigest()]


def contents(pdf: Path) -> list:
    return [[page.extract_text(), [digest(each.image) for each in page.images]] for page in pypdf.PdfReader(pdf).pages]


def word_document(directory):
    document = docx.Document()
    document.add_heading("Rechnung № 7")
    document.add_table(rows=1, cols=2).cell(0, 1).text = "19,90 €"
    document.add_picture(encoded(sample(), "PNG"), width=Cm(4))
    document.save(directory / "a.docx")
    return docx.Document(directory / "a.docx").element.xml


def reportlab_pdf(directory):
    text = Paragraph("Grüße, <b>Ana</b>", getSampleStyleSheet()["Normal"])
    SimpleDocTemplate(str(directory / "a.pdf")).build([text, Table([["a", 1]]), Picture(encoded(sample(), "PNG"))])
    return contents(directory / "a.pdf")


def fpdf_with_images(directory):
    pdf = FPDF()
    pdf.add_page()
    pdf.set_font("helvetica")
    pdf.cell(text="Grüße")
    pdf.image(encoded(sample("RGBA"), "PNG"))
    pdf.image(encoded(sample(), "JPEG"))
    pdf.output(directory / "a.pdf")
    return contents(directory / "a.pdf")


def image_formats(_):
    image = sample().filter(ImageFilter.GaussianBlur(2))
    image.thumbnail((60, 60), Image.Resampling.LANCZOS)
    formats = [("JPEG", {"progressive": True}), ("PNG", {}), ("GIF", {}), ("WEBP", {"lossless": True}), ("TIFF", {})]
    return [digest(Image.open(encoded(image, name, **options))) for name, options in formats]


def damaged_jpeg(_):
    """libjpeg reports this with `longjmp`."""
    data = bytearray(encoded(sample(), "JPEG").getvalue())
    huffman_table = data.index(b"\xff\xc4")
    data[huffman_table + 5 : huffman_table + 21] = b"\xff" * 16
    try:
        Image.open(io.BytesIO(data)).load()
    except OSError as error:
        return str(error)


def text_on_an_image(_):
    image = sample()
    ImageDraw.Draw(image).text((5, 5), "Hello", font=ImageFont.load_default(30), fill="white")
    return digest(image)


def xml_schema_and_xslt(directory):
    """libxml2 opens these files itself: one of the application, and one of the host."""
    schema = etree.XMLSchema(etree.parse("order.xsd"))
    (directory / "a.xml").write_text("<count>0</count>")
    document = etree.parse(directory / "a.xml")
    transform = etree.XSLT(
        etree.XML("""<stylesheet version="1.0" xmlns="http://www.w3.org/1999/XSL/Transform">
            <output method="text"/><template match="count"><value-of select=". + 1.5"/></template>
        </stylesheet>""")
    )
    links = html.fromstring("<p>a<a href=/b>b<p>&euro;").xpath("//a/@href | //p[2]/text()")
    return [schema.validate(document), schema.error_log[0].message, str(transform(document)), links, objectify.XML("<a><b>1</b></a>").b + 1]


def xml_encodings(_):
    element = etree.XML("<a>" + "é€日本ж" * 2000 + "</a>")
    documents = [etree.tostring(element, encoding=name) for name in ("windows-1252", "koi8-r", "shift_jis", "euc-jp", "euc-kr", "utf-16")]
    return [[hashlib.sha256(document).hexdigest(), etree.XML(document).text == element.text] for document in documents]


def image_as_pdf(directory):
    sample().save(directory / "a.pdf")
    return contents(directory / "a.pdf")


def avif(_):
    encoded(sample(), "AVIF")

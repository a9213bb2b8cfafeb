// Writes a workbook to a file, and reads it back.

import ExcelJS from 'exceljs'

export async function handle({ dir }) {
  const workbook = new ExcelJS.Workbook()
  const sheet = workbook.addWorksheet('Orders')
  sheet.addRow(['Name', 'Total', 'Date']).font = { bold: true }
  for (let n = 1; n <= 200; n++) sheet.addRow([`Zoë ${n}`, n * 1.5, new Date(Date.UTC(2026, 0, n))])
  sheet.addRow(['Sum', { formula: 'SUM(B2:B201)' }])
  await workbook.xlsx.writeFile(`${dir}/orders.xlsx`)

  const read = (await new ExcelJS.Workbook().xlsx.readFile(`${dir}/orders.xlsx`)).getWorksheet('Orders')
  return [read.rowCount, read.getCell('A1').font, read.getRow(201).values, read.getCell('B202').formula]
}

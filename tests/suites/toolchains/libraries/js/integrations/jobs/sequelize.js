// Creates a table in PostgreSQL, and writes and reads a row.

import pg from 'pg'
import { DataTypes, Sequelize } from 'sequelize'

export async function handle({ servers, run }) {
  const sequelize = new Sequelize(`${servers.postgres}/postgres`, {
    username: 'shop',
    password: 'correct horse battery',
    dialectModule: pg,
    dialectOptions: { ssl: { ca: servers.postgres_authority } },
    logging: false,
  })
  const Order = sequelize.define(`order_${run}`, { name: DataTypes.STRING, total: DataTypes.DECIMAL(8, 2) })
  await Order.sync()
  await sequelize.transaction((transaction) => Order.create({ name: 'Zoë', total: 9.5 }, { transaction }))
  const orders = await Order.findAll({ attributes: ['name', 'total'], raw: true })
  await sequelize.close()
  return orders
}

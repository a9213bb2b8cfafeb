const answer = await Promise.resolve(42)

export const handle = () => answer

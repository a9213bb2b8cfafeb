/** `true` if two types are identical. Unlike an assignment, this doesn't accept `any` or `never` for another type. */
export type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false

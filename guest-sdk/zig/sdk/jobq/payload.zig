//! Payloads, parsed from JSON.

const std = @import("std");
const types = @import("types.zig");

const options: std.json.ParseOptions = .{ .ignore_unknown_fields = true };

pub fn Parsed(comptime T: type) type {
    return union(enum) { value: T, problem: []const u8 };
}

/// Parses a payload, or says which of its members is wrong.
pub fn parse(comptime T: type, text: []const u8) Parsed(T) {
    const err = if (std.json.parseFromSliceLeaky(T, types.allocator, text, options)) |value|
        return .{ .value = value }
    else |err|
        err;
    const json = std.json.parseFromSliceLeaky(std.json.Value, types.allocator, text, .{}) catch
        return .{ .problem = types.print("it is not JSON: {s}", .{@errorName(err)}) };
    return .{ .problem = problem(T, json, "") orelse @errorName(err) };
}

/// What is wrong with a value, at the innermost member that is wrong.
fn problem(comptime T: type, value: std.json.Value, path: []const u8) ?[]const u8 {
    if (std.json.parseFromValueLeaky(T, types.allocator, value, options)) |_| return null else |_| {}
    switch (@typeInfo(T)) {
        .optional => |optional| if (value != .null) return problem(optional.child, value, path),
        .@"struct" => |info| if (!info.is_tuple and value == .object) {
            inline for (info.field_names, info.field_types, info.field_attrs) |name, Field, attrs| {
                const inner = if (path.len == 0) name else types.print("{s}.{s}", .{ path, name });
                if (value.object.get(name)) |member| {
                    if (problem(Field, member, inner)) |found| return found;
                } else if (attrs.defaultValue(Field) == null) {
                    return types.print("`{s}` is missing", .{inner});
                }
            }
        },
        .pointer => |pointer| if (pointer.child != u8 and value == .array) {
            for (value.array.items, 0..) |item, i| {
                if (problem(pointer.child, item, types.print("{s}[{d}]", .{ path, i }))) |found| return found;
            }
        },
        else => {},
    }
    const place = if (path.len == 0) "it" else types.print("`{s}`", .{path});
    return types.print("{s} is not {s}", .{ place, comptime expected(T) });
}

fn expected(comptime T: type) []const u8 {
    return switch (@typeInfo(T)) {
        .optional => |optional| comptime expected(optional.child),
        .@"struct" => |info| if (info.is_tuple) "an array" else "an object",
        .bool => "true or false",
        .int => "an integer of the type " ++ @typeName(T),
        .float => "a number",
        .@"enum" => |info| comptime names: {
            var list: []const u8 = "one of";
            for (info.field_names, 0..) |name, i| list = list ++ (if (i == 0) " " else ", ") ++ name;
            break :names list;
        },
        .pointer => |pointer| if (pointer.child == u8) "a string" else "an array",
        else => "of the type " ++ @typeName(T),
    };
}

fn expectProblem(comptime T: type, want: []const u8, text: []const u8) !void {
    try std.testing.expectEqualStrings(want, parse(T, text).problem);
}

test "a problem names the member" {
    const Order = struct {
        items: []const struct { sku: []const u8, count: u8 = 1 },
        note: ?[]const u8 = null,
        size: enum { small, large } = .small,
    };
    try expectProblem(Order, "`items` is missing", "{}");
    try expectProblem(Order, "`items[1].sku` is missing", "{\"items\": [{\"sku\": \"a\"}, {}]}");
    try expectProblem(Order, "`items[0].count` is not an integer of the type u8", "{\"items\": [{\"sku\": \"a\", \"count\": 300}]}");
    try expectProblem(Order, "`note` is not a string", "{\"items\": [], \"note\": 7}");
    try expectProblem(Order, "`size` is not one of small, large", "{\"items\": [], \"size\": \"huge\"}");
    try expectProblem(Order, "it is not an object", "[]");
    try expectProblem(Order, "it is not JSON: UnexpectedEndOfInput", "{\"items\": [");
}

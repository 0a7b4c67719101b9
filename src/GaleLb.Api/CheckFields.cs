using System.Text.Json.Serialization;

namespace GaleLb.Api;

/// <summary>How to check a service on nodes. Fields that a request omits have their defaults.</summary>
public sealed partial record CheckFields;

/// <summary>One step of a check. It has exactly one of its fields.</summary>
/// <param name="Send">A text to send.</param>
/// <param name="Expect">A text to wait for.</param>
/// <param name="SendHex">Bytes to send, such as "00ff".</param>
/// <param name="ExpectHex">Bytes to wait for.</param>
public sealed record CheckStepFields(
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Send = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Expect = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? SendHex = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? ExpectHex = null);

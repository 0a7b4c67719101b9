using GaleLb.State.Formats;

namespace GaleLb.State.Keys;

/// <summary>A key of a configuration file, or of a definition in the state.</summary>
public interface INamedKey
{
    string Name { get; }
}

/// <summary>When a key is in the digest that replicas compare.</summary>
public enum InDigest
{
    /// <summary>A release that does not know the key has the same digest while it has its default.</summary>
    IfSet,
    Always,
    Never,
}

/// <summary>
/// The description of one key of a <typeparamref name="TOwner"/>. Its default is the value that it has in
/// <see cref="KeyTable{TOwner}.Blank"/>. Values are of the type that <see cref="Kind"/> names.
/// </summary>
public abstract class Key<TOwner>(byte tag, string name) : INamedKey
{
    /// <summary>The number of the key in the log. It never changes, and is never given to another key.</summary>
    public byte Tag { get; } = tag;

    /// <summary>The name in files and requests.</summary>
    public string Name { get; } = name;

    public abstract KeyKind Kind { get; }

    /// <summary>For the reference, the OpenAPI document and galectl. Empty for a field that is stored, but that users cannot set.</summary>
    public string Help { get; init; } = "";

    /// <summary>The first state version that has the key.</summary>
    public uint Since { get; init; } = 1;

    /// <summary>Returns the first state version that has the value, if some values came later than the key.</summary>
    public Func<TOwner, uint>? ValueSince { get; init; }

    public bool IsRequired { get; init; }

    /// <summary>What applies without the key, such as "no limit"; null if the default is a value that users can write.</summary>
    public string? WhenOmitted { get; init; }

    /// <summary>Whether the key has a meaning beside the other keys; null if it always has.</summary>
    public Func<TOwner, bool>? AppliesTo { get; init; }

    public InDigest InDigest { get; init; }

    /// <summary>Replaces the usual text in the digest. It returns null to leave the key out.</summary>
    public Func<TOwner, string?>? DigestText { get; init; }

    /// <summary>
    /// For a key of a service: whether the data plane reads it from <see cref="Forwarding.ServiceRow.Definition"/>. The digest of the
    /// forwarding table has exactly these keys. A key that only changes rings or the rows of nodes does not need it.
    /// </summary>
    public bool ReachesPackets { get; init; }

    /// <summary>The option of galectl.</summary>
    public string Option { get; init; } = "--" + name.Replace('_', '-');

    /// <summary>The word that restores the default: of a list in galectl, and of a duration also in requests.</summary>
    public string? ResetWord { get; init; }

    public abstract object? Default { get; }

    public abstract object? ValueIn(TOwner owner);

    public abstract TOwner With(TOwner owner, object? value);

    /// <summary>Whether the value differs from the default.</summary>
    public abstract bool IsSetIn(TOwner owner);

    public abstract bool IsSameIn(TOwner one, TOwner other);

    public bool Applies(TOwner owner) => AppliesTo?.Invoke(owner) ?? true;

    /// <summary>Returns the value as digests, events and the history have it.</summary>
    public abstract string TextIn(TOwner owner);

    /// <summary>Returns the first state version that can store the value.</summary>
    public abstract uint StateVersionMinOf(TOwner owner);

    /// <summary>Returns why the value is beyond the limits of its kind; null if it is not.</summary>
    public abstract string? FindFault(TOwner owner);

    /// <summary>Returns the result of <see cref="FindFault"/> with the name of the key.</summary>
    internal (string Field, string Message)? Check(TOwner owner) => FindFault(owner) is { } fault ? (Name, fault) : null;

    internal abstract void Write(scoped ref FieldCodec codec, TOwner owner);

    /// <summary>Returns false if the stored value is the default, or does not fit into its property.</summary>
    internal abstract bool TryRead(scoped ref FieldCodec codec, ref TOwner owner);
}

/// <summary>A key whose values are of type <typeparamref name="T"/>.</summary>
internal sealed class Key<TOwner, T>(byte tag, string name, KeyKind<T> kind, Func<TOwner, T> get, Func<TOwner, T, TOwner> set)
    : Key<TOwner>(tag, name)
{
    private T _default = default!;

    public override KeyKind Kind => kind;

    public override object? Default => _default;

    public void TakeDefaultFrom(TOwner blank) => _default = get(blank);

    public override object? ValueIn(TOwner owner) => get(owner);

    public override TOwner With(TOwner owner, object? value) => set(owner, (T)value!);

    public override bool IsSetIn(TOwner owner) => !kind.AreSame(get(owner), _default);

    public override bool IsSameIn(TOwner one, TOwner other) => kind.AreSame(get(one), get(other));

    public override string TextIn(TOwner owner) => kind.Format(get(owner));

    public override uint StateVersionMinOf(TOwner owner) =>
        IsSetIn(owner) ? Math.Max(Since, ValueSince?.Invoke(owner) ?? kind.StateVersionMinOf(get(owner))) : 1;

    public override string? FindFault(TOwner owner) => IsSetIn(owner) ? kind.FindFault(get(owner)) : null;

    internal override void Write(scoped ref FieldCodec codec, TOwner owner) => kind.Code(ref codec, get(owner));

    internal override bool TryRead(scoped ref FieldCodec codec, ref TOwner owner)
    {
        T value = kind.Code(ref codec, default);
        owner = set(owner, value);
        return IsSetIn(owner) && kind.AreSame(get(owner), value);
    }
}

//! Defines a released type and its conversions from one list of its fields.

/// Types that the releases share with today's code.
macro_rules! unchanged {
    ($($type:ty,)*) => {$(
        impl Frozen<Self> for $type {
            fn upgrade(self) -> Self {
                self
            }

            fn downgrade(current: Self) -> Option<Self> {
                Some(current)
            }
        }
    )*};
}

/// Converts a struct field by field. Fields that were added later come from `$base`.
macro_rules! convert_struct {
    ($released:ty => $current:ty = $base:expr; $($field:ident),*) => {
        impl Frozen<$current> for $released {
            fn upgrade(self) -> $current {
                let base: $current = $base;
                let mut current = base;
                $(current.$field = self.$field.upgrade();)*
                current
            }

            fn downgrade(current: $current) -> Option<Self> {
                Some(Self { $($field: Frozen::downgrade(current.$field)?,)* })
            }
        }
    };
}

/// A released struct.
macro_rules! frozen_struct {
    ($(#[$attribute:meta])* $name:ident => $current:ty = $base:expr; $($field:ident: $type:ty,)*) => {
        #[doc = concat!("The released form of `", stringify!($current), "`.")]
        #[derive(Debug, Clone, PartialEq, Eq)]
        $(#[$attribute])*
        pub struct $name {
            $(pub $field: $type,)*
        }

        convert_struct!($name => $current = $base; $($field),*);
    };
}

/// A released enum. The order of its variants is part of its serde form. `a as b` is a field that
/// is named `b` today.
macro_rules! frozen_enum {
    ($(#[$attribute:meta])* $name:ident => $current:ty; $(
        $variant:ident
        $({ $($field:ident $(as $renamed:ident)?: $type:ty),* $(,)? })?
        $(($inner:ident: $inner_type:ty))?,
    )*) => {
        #[doc = concat!("The released form of `", stringify!($current), "`.")]
        #[derive(Debug, Clone, PartialEq)]
        $(#[$attribute])*
        pub enum $name {
            $($variant $({ $($field: $type),* })? $(($inner_type))?,)*
        }

        impl Frozen<$current> for $name {
            fn upgrade(self) -> $current {
                type Current = $current;
                match self {$(
                    Self::$variant $({ $($field),* })? $(($inner))? => {
                        $($(let $field = $field.upgrade();)*)?
                        Current::$variant $({ $($($renamed:)? $field),* })? $(($inner.upgrade()))?
                    }
                )*}
            }

            fn downgrade(current: $current) -> Option<Self> {
                type Current = $current;
                Some(match current {
                    $(Current::$variant $({ $($($renamed:)? $field,)* .. })? $(($inner))? => {
                        Self::$variant
                            $({ $($field: Frozen::downgrade($field)?),* })?
                            $((Frozen::downgrade($inner)?))?
                    })*
                    _ => return None,
                })
            }
        }
    };
}

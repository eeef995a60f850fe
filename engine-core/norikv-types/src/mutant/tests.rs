use super::{Mutant, breaks};

#[test]
fn mutant_is_active_until_its_guard_is_dropped() {
    let (one, other) = (Mutant::ALL[0], Mutant::ALL[1]);
    assert!(!breaks(one));
    {
        let _one = one.plant();
        assert!(breaks(one) && !breaks(other));
        {
            let _other = other.plant();
            assert!(!breaks(one) && breaks(other));
        }
        assert!(breaks(one));
    }
    assert!(!breaks(one));
}
